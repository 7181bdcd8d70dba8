#ifndef RAFT_ROLE_STATE_H_
#define RAFT_ROLE_STATE_H_

#include "raft/message.h"
#include "raft/types.h"

namespace quorate::raft {

// A replica's term, vote, role and leader, and their transitions (Raft paper, figure 2 and section
// 5.1). RaftCore owns it and handles the side effects of a transition; same thread.
// Invariants: the term never decreases; voted_for changes at most once per term; the role is
// kLeader exactly while leader() is this replica; a candidate has no leader.
class RoleState {
 public:
  // `stored` is the hard state on disk at startup.
  RoleState(ReplicaId self, const HardState& stored) : self_(self), held_(stored) {}

  [[nodiscard]] Term term() const { return held_.term; }
  [[nodiscard]] ReplicaId voted_for() const { return held_.voted_for; }  // zero: nobody yet
  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] bool leads() const { return role_ == Role::kLeader; }
  [[nodiscard]] ReplicaId leader() const { return leader_; }  // zero: unknown
  // Returns the current hard state. Its commit index is stale; RaftLog has the current one.
  [[nodiscard]] const HardState& held() const { return held_; }

  // Returns false if this replica has voted for another candidate in `term`, or has not voted and
  // knows the winner. It does not compare logs. `term` must not be below the current term.
  [[nodiscard]] bool IsVoteFree(ReplicaId candidate, Term term) const;

  // ---- These return true if term, role or leader changed, which the driver must be told.
  // Follows `leader` (zero if unknown) in `term`, which must not be below the current term.
  bool Follow(Term term, ReplicaId leader);
  // Becomes a pre-candidate without raising the term.
  bool PreCampaign() { return Take(Role::kPreCandidate, ReplicaId()); }

  // ---- Other transitions.
  // Enters the next term and votes for itself.
  void Campaign();
  void Lead() { Take(Role::kLeader, self_); }
  // Votes in the current term. IsVoteFree must be true.
  void Vote(ReplicaId candidate);
  // See lives.h.
  void TakeCure(const Cure& cure, LogIndex commit);

 private:
  bool Take(Role role, ReplicaId leader);

  const ReplicaId self_;
  HardState held_;
  Role role_ = Role::kFollower;
  ReplicaId leader_;
};

}  // namespace quorate::raft

#endif  // RAFT_ROLE_STATE_H_
