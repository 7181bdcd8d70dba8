#ifndef RAFT_LEADERSHIP_TRANSFER_H_
#define RAFT_LEADERSHIP_TRANSFER_H_

#include <vector>

#include "raft/replication.h"
#include "raft/types.h"

namespace quorate::raft {

// Tracks a leadership transfer (Raft thesis, section 3.10). The leader refuses proposals, waits
// until the target has caught up, and sends it TimeoutNow. At the deadline it gives up and accepts
// proposals again. Owned by RaftCore, and empty unless this replica leads; same thread.
class LeadershipTransfer {
 public:
  // No other transfer may be in progress.
  void Begin(ReplicaId target, MonotonicTime deadline) {
    target_ = target;
    deadline_ = deadline;
    asked_ = false;
  }
  void Asked() { asked_ = true; }
  void End() { target_ = ReplicaId(); }
  void EndIfLate(MonotonicTime now) {
    if (now >= deadline_) {
      End();
    }
  }

  [[nodiscard]] bool IsInProgress() const { return !target_.IsZero(); }
  [[nodiscard]] ReplicaId target() const { return target_; }  // zero: none
  // Returns the target until TimeoutNow has been sent to it, and zero otherwise.
  [[nodiscard]] ReplicaId awaited() const { return asked_ ? ReplicaId() : target_; }

 private:
  ReplicaId target_;
  MonotonicTime deadline_;
  bool asked_ = false;
};

// Returns the best transfer target, or zero: the voter with the highest match index among those
// that responded after `alive_since`, are not returning, and can catch up from the log.
[[nodiscard]] ReplicaId FindSuccessor(const std::vector<ReplicaId>& voters,
                                      const Replication& replication, MonotonicTime alive_since);

}  // namespace quorate::raft

#endif  // RAFT_LEADERSHIP_TRANSFER_H_
