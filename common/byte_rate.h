#ifndef COMMON_BYTE_RATE_H_
#define COMMON_BYTE_RATE_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/executor.h"

namespace quorate {

// Paces a sender to a number of bytes per second. Reads no clock. Not thread-safe.
class ByteRate {
 public:
  // The rate must not be 0.
  explicit ByteRate(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Accounts for bytes sent at `now`, even if that is before free_at().
  void Spend(uint64_t bytes, MonotonicTime now) {
    const auto nanos = static_cast<int64_t>(bytes * 1'000'000'000 / bytes_per_second_);
    // Idle time earns no credit, or a burst would follow each pause.
    free_at_ = std::max(free_at_, now) + std::chrono::nanoseconds(nanos);
  }
  // The earliest time for the next send. It may be in the past.
  [[nodiscard]] MonotonicTime free_at() const { return free_at_; }

 private:
  const uint64_t bytes_per_second_;
  MonotonicTime free_at_{};
};

}  // namespace quorate

#endif  // COMMON_BYTE_RATE_H_
