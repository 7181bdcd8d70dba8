#ifndef RAFT_WAIT_CLOCK_H_
#define RAFT_WAIT_CLOCK_H_

#include <algorithm>

#include "raft/types.h"

namespace quorate::raft {

// Derives two monotonic clocks from the times that the driver passes in. for_waits() drives
// timeouts. It advances by at most RaftConfig::wait_step_max per call, because a paused process or
// machine had no chance to hear its peers. now() is the full time. Leases and vote promises use it,
// because the peers' clocks kept running. Owned by RaftCore; same thread.
class WaitClock {
 public:
  WaitClock(Duration step_max, MonotonicTime now)
      : step_max_(step_max), now_(now), for_waits_(now) {}

  void Advance(MonotonicTime now) {
    if (now <= now_) {
      return;
    }
    for_waits_ += std::min(now - now_, step_max_);
    now_ = now;
  }

  [[nodiscard]] MonotonicTime now() const { return now_; }
  [[nodiscard]] MonotonicTime for_waits() const { return for_waits_; }

 private:
  const Duration step_max_;
  MonotonicTime now_;
  MonotonicTime for_waits_;
};

}  // namespace quorate::raft

#endif  // RAFT_WAIT_CLOCK_H_
