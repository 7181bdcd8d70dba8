// A unique secondary index. One keyspace maps users to their e-mail addresses, and another maps
// each address to its user. One transaction changes both.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr const char* kUsers = "cookbook-users";
constexpr const char* kAddresses = "cookbook-addresses";

// Creates the user or changes the address. kRefused: another user has it. After an unknown
// outcome, call again: twice is as good as once.
qc::Result SetAddress(qc::Client& client, const std::string& user, const std::string& address) {
  return client.Transact([&](qc::Transaction& transaction) {
    if (transaction.Get(kAddresses, address).value_or(user) != user) {
      return absl::AlreadyExistsError("another user has " + address);
    }
    if (const qc::GetResult old = transaction.Get(kUsers, user)) {
      transaction.Delete(kAddresses, old.value);
    }
    transaction.Put(kUsers, user, address);
    transaction.Put(kAddresses, address, user);
    return absl::OkStatus();
  });
}

qc::Result RemoveUser(qc::Client& client, const std::string& user) {
  return client.Transact([&](qc::Transaction& transaction) {
    if (const qc::GetResult old = transaction.Get(kUsers, user)) {
      transaction.Delete(kAddresses, old.value);
      transaction.Delete(kUsers, user);
    }
    return absl::OkStatus();
  });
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
    std::cerr << "usage: unique_index HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace(kUsers, {}));
  Must((*client)->CreateKeyspace(kAddresses, {}));
  const qc::Keyspace addresses = (*client)->keyspace(kAddresses);

  Must(SetAddress(**client, "anna", "info@example.com"));
  std::cout << "ben tries: " << SetAddress(**client, "ben", "info@example.com").status.message()
            << "\n";
  Must(SetAddress(**client, "anna", "anna@example.com"));
  Must(SetAddress(**client, "ben", "info@example.com"));
  std::cout << "after anna changes hers: " << addresses.Get("info@example.com").value << "\n";
  Must(RemoveUser(**client, "anna"));
  Must(RemoveUser(**client, "ben"));
  std::cout << "after ben leaves: " << addresses.Get("info@example.com").reason << "\n";
  return 0;
}
