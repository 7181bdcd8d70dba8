// A cache of web answers in which a slow request cannot store a page that has changed meanwhile.
// A miss leaves an empty value before it asks the origin, and replaces only that very value.
#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <string>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

// `origin` gives a whole answer, with its status line, so never an empty one. A cache that fails
// costs time only: whatever is not done, or unknown, the origin's answer is returned.
std::string Fetch(const qc::Keyspace& pages, const std::string& url,
                  const std::function<std::string()>& origin) {
  const qc::GetResult cached = pages.Get(url);
  if (cached && !cached.value.empty()) {
    return cached.value;
  }
  qc::Version empty = cached.version;  // of another request, which may have died
  if (!cached) {
    if (!cached.absent()) {
      return origin();
    }
    const qc::WriteResult put = pages.Put(url, "", {.condition = qc::Condition::IfAbsent()});
    if (!put) {
      return origin();
    }
    empty = put.version;
  }
  std::string answer = origin();
  // However late this arrives, it is not applied behind an Invalidate.
  (void)pages.Put(url, answer, {.condition = qc::Condition::IfVersion(empty)});
  return answer;
}

// After the page has changed at the origin. Unless it is done, the old page may be served until its
// ttl is over: call it again.
qc::Result Invalidate(const qc::Keyspace& pages, const std::string& url) {
  return pages.Delete(url);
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
    std::cerr << "usage: web_cache HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-pages", {.routing = qc::Routing::kWhole, .ttl = 10min}));
  const qc::Keyspace pages = (*client)->keyspace("cookbook-pages");

  std::string page = "200 apples cost 3";
  int asked = 0;
  const auto origin = [&] {
    ++asked;
    return page;
  };
  const auto overtaken = [&] {  // the price changes while the answer is on its way
    std::string old = origin();
    page = "200 apples cost 4";
    Must(Invalidate(pages, "/prices"));
    return old;
  };
  Must(Invalidate(pages, "/prices"));
  std::cout << "overtaken: " << Fetch(pages, "/prices", overtaken) << "\n";
  for (int i = 0; i < 3; ++i) {
    std::cout << "then: " << Fetch(pages, "/prices", origin) << "\n";
  }
  std::cout << "the origin was asked " << asked << " times\n";
}
