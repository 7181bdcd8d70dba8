// What Redis commands do to one group of keys. It shares no code with the server.
#ifndef TESTS_SIM_CHECKERS_REDIS_MODEL_H_
#define TESTS_SIM_CHECKERS_REDIS_MODEL_H_

#include <array>
#include <chrono>
#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/checkers/redis_request.h"

namespace quorate::sim {

struct RedisModel {
  static constexpr std::chrono::nanoseconds kNoExpiry = std::chrono::nanoseconds::max();

  struct Key {
    std::string value{};  // empty: the key is absent
    // From then on it may expire.
    std::chrono::nanoseconds due = kNoExpiry;
    // The numbers of the WATCH requests since its last change, sorted.
    std::vector<size_t> watches{};

    friend auto operator<=>(const Key&, const Key&) = default;
  };

  // Returns the reply, and sets `changed` if the command wrote. A ttl counts from `sent`. WATCH is
  // left to the caller.
  std::string Run(const RedisRequest::Command& command, std::chrono::nanoseconds sent,
                  bool* changed);

  friend auto operator<=>(const RedisModel&, const RedisModel&) = default;

  std::array<Key, kRedisKeys> keys{};
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_REDIS_MODEL_H_
