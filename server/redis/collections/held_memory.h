#ifndef SERVER_REDIS_COLLECTIONS_HELD_MEMORY_H_
#define SERVER_REDIS_COLLECTIONS_HELD_MEMORY_H_

#include <cstddef>

#include "fmt/format.h"
#include "server/redis/command.h"

namespace quorate::redis {

// Counts what a part of a command keeps in memory, until it is destroyed. Together, the parts of
// one command may hold Environment::held_bytes_max.
class HeldMemory {
 public:
  explicit HeldMemory(const Environment& environment) : environment_(environment) {}
  ~HeldMemory() { Release(own_); }
  HeldMemory(const HeldMemory&) = delete;
  HeldMemory& operator=(const HeldMemory&) = delete;

  // Returns false if the command must stop, for whatever reason.
  bool Hold(size_t bytes) {
    own_ += bytes;
    if (environment_.held_bytes != nullptr &&
        (*environment_.held_bytes += bytes) > environment_.held_bytes_max) {
      ExceedMemory(
          environment_,
          fmt::format("ERR the command needs more than {} MiB of memory; nothing was changed",
                      environment_.held_bytes_max >> 20));
    }
    return environment_.records->status().ok();
  }
  void Release(size_t bytes) {
    own_ -= bytes;
    if (environment_.held_bytes != nullptr) {
      *environment_.held_bytes -= bytes;
    }
  }
  // Returns what the whole command holds.
  [[nodiscard]] size_t total() const {
    return environment_.held_bytes == nullptr ? own_ : *environment_.held_bytes;
  }

 private:
  const Environment& environment_;
  size_t own_ = 0;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_HELD_MEMORY_H_
