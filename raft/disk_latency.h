#ifndef RAFT_DISK_LATENCY_H_
#define RAFT_DISK_LATENCY_H_

#include <algorithm>
#include <chrono>

#include "raft/types.h"

namespace quorate::raft {

// Estimates a disk's recent write latency, by which timeouts are extended. If fsync takes longer
// than an election timeout, fixed timeouts would depose every leader and end every campaign before
// its votes are durable. On a fast disk the extension is negligible. Not thread-safe.
class DiskLatency {
 public:
  // Caps the extension, so that a disk that was stuck for minutes does not slow the group down
  // after it recovers.
  static constexpr Duration kWaitMax = std::chrono::milliseconds(4800);

  // Records the latency of one write.
  void Took(Duration time, MonotonicTime now) {
    slowest_ = std::max(time, RecentMax(now));
    at_ = now;
  }

  // Returns the latency of the slowest write minus a quarter of the time since then, or zero.
  [[nodiscard]] Duration RecentMax(MonotonicTime now) const {
    return std::max(slowest_ - (now - at_) / 4, Duration(0));
  }
  // Returns how much to add to a timeout that includes writes to this disk.
  [[nodiscard]] Duration Wait(MonotonicTime now) const {
    return std::min(2 * RecentMax(now), kWaitMax);
  }
  // Returns the time after which a write counts as stuck. `usual` is the value for a fast disk.
  [[nodiscard]] Duration StuckTimeout(Duration usual, MonotonicTime now) const {
    return std::max(usual, Wait(now));
  }

 private:
  Duration slowest_{0};
  MonotonicTime at_;
};

}  // namespace quorate::raft

#endif  // RAFT_DISK_LATENCY_H_
