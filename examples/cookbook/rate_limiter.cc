// At most five tries to log in for each user in 15 minutes, over all servers: one Increment. It
// sets the ttl only where it creates the key, so the first try begins the window and none prolongs
// it.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr int64_t kTriesMax = 5;
constexpr auto kWindow = 15min;

enum class Verdict : uint8_t { kAllowed, kLimited, kNoAnswer };

// kNoAnswer: the try was not counted, or nobody knows. Refuse it where the limit guards passwords,
// and let it pass where it only guards capacity. To ask again could count it twice.
Verdict Admit(const qc::Keyspace& tries, const std::string& user) {
  const qc::IncrementResult count = tries.Increment(user, 1, {.ttl = kWindow});
  if (!count) {
    std::cerr << count << "\n";
    return Verdict::kNoAnswer;
  }
  return count.value <= kTriesMax ? Verdict::kAllowed : Verdict::kLimited;
}

// Four servers at once, with five tries each.
int AllowedOfTwenty(const qc::Keyspace& tries, const std::string& user) {
  std::atomic<int> allowed = 0;
  std::vector<std::jthread> servers(4);
  for (std::jthread& server : servers) {
    server = std::jthread([&] {
      for (int i = 0; i < 5; ++i) {
        allowed += Admit(tries, user) == Verdict::kAllowed ? 1 : 0;
      }
    });
  }
  servers.clear();  // waits for them
  return allowed;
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
    std::cerr << "usage: rate_limiter HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-tries", {}));
  const qc::Keyspace tries = (*client)->keyspace("cookbook-tries");

  Must(tries.Delete("anna"));  // of an earlier run
  std::cout << "allowed: " << AllowedOfTwenty(tries, "anna") << " of 20\n";
  const qc::GetResult window = tries.Get("anna");  // its ttl is what Retry-After tells
  Must(window);
  std::cout << "counted: " << window.value << (window.ttl ? ", until the window ends\n" : "\n");

  Must(tries.Touch("anna", {.ttl = 100ms}));  // as if the window were nearly over
  for (const auto& event : tries.Watch({.key = "anna"})) {
    if (!event.ok() || tries.Get("anna").absent()) {
      break;
    }
  }
  std::cout << "allowed in the next window: " << AllowedOfTwenty(tries, "anna") << " of 20\n";
}
