// Who leads after a leader that leaves on purpose (Raft thesis, section 3.10).
#ifndef RAFT_LEADERSHIP_TRANSFER_H_
#define RAFT_LEADERSHIP_TRANSFER_H_

#include <vector>

#include "raft/replication.h"
#include "raft/types.h"

namespace quorate::raft {

// Leadership on its way to another voter. The leader takes no proposals until that one's log equals
// its own, then asks it to campaign; at the deadline it gives up, and takes proposals again.
// Owned by RaftCore, empty unless this replica leads; same thread.
class LeadershipTransfer {
 public:
  // Not while one is under way.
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

  [[nodiscard]] bool IsUnderWay() const { return !target_.IsZero(); }
  [[nodiscard]] ReplicaId target() const { return target_; }  // zero: none
  // Whose log has to become complete; zero: nobody's, or the target was asked already.
  [[nodiscard]] ReplicaId awaited() const { return asked_ ? ReplicaId() : target_; }

 private:
  ReplicaId target_;
  MonotonicTime deadline_;
  bool asked_ = false;
};

// Who of these voters would take over soonest: of those that were heard of after `alive_since`, are
// whole, and can be brought up to date by entries, the one that lacks the fewest. Zero: none.
[[nodiscard]] ReplicaId FindSuccessor(const std::vector<ReplicaId>& voters,
                                      const Replication& replication, MonotonicTime alive_since);

}  // namespace quorate::raft

#endif  // RAFT_LEADERSHIP_TRANSFER_H_
