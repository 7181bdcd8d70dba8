// Decides whether a group's sole voter may abort a membership change that it cannot complete.
#ifndef RAFT_WITHDRAWAL_H_
#define RAFT_WITHDRAWAL_H_

#include "raft/config.h"
#include "raft/types.h"

namespace quorate::raft {

// The last membership change in a replica's log, and the replica's own state.
struct PendingChange {
  const Configuration& configuration;
  Term appended_in;
  Term term;             // the replica's current term
  bool has_led = false;  // the replica has been leader since it started
};

// Returns true if `self` may continue as the sole voter, as if the change had never begun. That
// requires that nobody can have committed without it; withdrawal.cc has the safety argument.
[[nodiscard]] bool MayWithdraw(ReplicaId self, const PendingChange& change);

}  // namespace quorate::raft

#endif  // RAFT_WITHDRAWAL_H_
