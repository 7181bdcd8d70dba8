// A cart that several devices change without a leader. Writes that did not know of each other stay
// as siblings, and the reader merges them. The value is a set of lines that only grows, so merging
// is a union and brings back nothing that was removed: "ID ARTICLE" adds, "-ID ARTICLE" undoes it.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <thread>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr int kRepeatsMax = 9;

std::string NewId() {
  std::random_device system;
  return std::to_string(system()) + "." + std::to_string(system());
}

// Quorum keyspaces remember no request ids, and refuse at once while owners are missing. To repeat
// a write is safe here only because a line that is there twice counts once.
auto Patiently(const auto& call) {
  auto result = call();
  for (int i = 0; i < kRepeatsMax && (result.outcome == qc::Outcome::kUnknown ||
                                      result.reason == qc::Reason::kCannotServe);
       ++i) {
    std::this_thread::sleep_for(100ms * (1 << i));
    result = call();
  }
  return result;
}

struct Cart : qc::Result {
  std::set<std::string> lines{};
  std::string context{};  // which values were read: Save replaces these and no others
  bool had_siblings = false;
};

Cart Load(const qc::Keyspace& carts, const std::string& key) {
  qc::GetResult read = Patiently([&] { return carts.Get(key); });
  Cart cart{read.absent() ? qc::Result() : read, {}, read.context, !read.siblings.empty()};
  read.siblings.push_back(read.value);
  for (const std::string& value : read.siblings) {
    std::istringstream text(value);
    for (std::string line; std::getline(text, line);) {
      cart.lines.insert(line);
    }
  }
  return cart;
}

// Unless it is done, keep the cart and save it again later.
qc::Result Save(const qc::Keyspace& carts, const std::string& key, const Cart& cart) {
  std::string value;
  for (const std::string& line : cart.lines) {
    value += line + "\n";
  }
  return Patiently([&] { return carts.Put(key, value, {.context = cart.context}); });
}

// The demonstration ends at what is not done, or unknown, and says which.
void Must(const qc::Result& result) {
  if (!result) {
    std::cerr << result << "\n";
    std::_Exit(1);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      qc::Client::Connect({.endpoints = {argc == 2 ? argv[1] : ""}, .default_timeout = 1min});
  if (!client.ok()) {
    std::cerr << "usage: cart HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-carts", {.replication = qc::Replication::kQuorum,
                                                    .conflict = qc::Conflict::kSiblings}));
  const qc::Keyspace carts = (*client)->keyspace("cookbook-carts");

  const std::string key = "cart-" + NewId();
  const std::string apples = NewId() + " apples";
  Must(Save(carts, key, {{}, {apples}}));
  Cart phone = Load(carts, key);
  Must(phone);
  Cart laptop = phone;  // has read the same
  phone.lines.insert({"-" + apples, NewId() + " pears"});
  laptop.lines.insert(NewId() + " milk");
  Must(Save(carts, key, phone));
  Must(Save(carts, key, laptop));

  Cart cart = Load(carts, key);
  std::cout << "siblings: " << (cart.had_siblings ? "yes" : "no") << "\n";
  for (int i = 0; cart.had_siblings && i < kRepeatsMax; ++i) {  // any later Save would do as well
    Must(Save(carts, key, cart));
    cart = Load(carts, key);
  }
  Must(cart);
  std::cout << "siblings after saving: " << (cart.had_siblings ? "yes" : "no") << "\n";
  std::multiset<std::string> articles;
  for (const std::string& line : cart.lines) {
    if (!line.starts_with('-') && !cart.lines.contains("-" + line)) {
      articles.insert(line.substr(line.find(' ') + 1));
    }
  }
  for (const std::string& article : articles) {
    std::cout << "in the cart: " << article << "\n";
  }
}
