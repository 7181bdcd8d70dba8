#ifndef RAFT_DISK_LAG_H_
#define RAFT_DISK_LAG_H_

#include <optional>

#include "raft/disk_latency.h"
#include "raft/types.h"

namespace quorate::raft {

// Measures how long the leader's disk has lagged behind a quorum of its followers, so that a leader
// with a slow disk can step down. The measure is relative: if all disks are slow, or the followers
// alone are no quorum, a new leader would do no better and pending requests would fail for nothing.
// Owned by RaftCore; same thread.
class DiskLag {
 public:
  // The log is durable up to `here` on this disk, and up to `elsewhere` on a quorum that excludes
  // this replica (zero if there is no such quorum).
  struct Durable {
    LogIndex here;
    LogIndex elsewhere;
  };

  explicit DiskLag(Duration election_timeout_min) : timeout_min_(election_timeout_min) {}

  void Measure(const Durable& durable, MonotonicTime now) {
    if (behind_ && behind_->index > durable.here) {
      return;
    }
    behind_.reset();
    if (durable.elsewhere > durable.here) {
      behind_ = {durable.elsewhere, now};
    }
  }
  void Forget() { behind_.reset(); }

  // Returns true if the leader should step down. Doing so leaves pending writes unanswered and
  // costs an election, about two timeouts. The disk gets the same time, which tolerates a burst of
  // a few megabytes and at most doubles the outage that a stuck disk causes.
  [[nodiscard]] bool IsTooLong(const DiskLatency& latency, MonotonicTime now) const {
    return behind_ && now - behind_->since >= latency.StuckTimeout(2 * timeout_min_, now);
  }

 private:
  struct Behind {
    LogIndex index;
    MonotonicTime since;
  };

  const Duration timeout_min_;
  std::optional<Behind> behind_;  // set until the local log is durable up to its index
};

}  // namespace quorate::raft

#endif  // RAFT_DISK_LAG_H_
