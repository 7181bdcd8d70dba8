// Where a replica stands: its term, whom it voted for in it, its role, and whom it follows.
#ifndef RAFT_ROLE_STATE_H_
#define RAFT_ROLE_STATE_H_

#include "raft/message.h"
#include "raft/types.h"

namespace quorate::raft {

// What elections are about (Raft paper, figure 2 and section 5.1), and the only ways to change it.
// What else has to happen at a change is for RaftCore to know, which owns it; same thread.
// Invariants: the term never falls; voted_for changes at most once a term; the role is kLeader
// exactly while leader() is this replica; who campaigns follows nobody.
class RoleState {
 public:
  // `stored`: what the disk held at the start.
  RoleState(ReplicaId self, const HardState& stored) : self_(self), held_(stored) {}

  [[nodiscard]] Term term() const { return held_.term; }
  [[nodiscard]] ReplicaId voted_for() const { return held_.voted_for; }  // zero: nobody yet
  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] bool leads() const { return role_ == Role::kLeader; }
  [[nodiscard]] ReplicaId leader() const { return leader_; }  // zero: unknown
  // As it would have to be written now, but for the commit index, which is the log's.
  [[nodiscard]] const HardState& held() const { return held_; }

  // Could it vote for `candidate` in `term` (not below its own), logs aside? Not for another one
  // than before, nor for anybody once it knows who won.
  [[nodiscard]] bool IsVoteFree(ReplicaId candidate, Term term) const;

  // ---- Changes. True: term, role or leader differ from before, which the driver has to hear of.
  // Enters `term` (not below the present one) as a follower of `leader` (zero: unknown).
  bool Follow(Term term, ReplicaId leader);
  // Asks who would vote for it, in the term that it has.
  bool PreCampaign() { return Take(Role::kPreCandidate, ReplicaId()); }

  // ---- Changes that always are some.
  // Enters the next term with a vote for itself.
  void Campaign();
  // Has won the present term.
  void Lead() { Take(Role::kLeader, self_); }
  // In the present term, where IsVoteFree.
  void Vote(ReplicaId candidate);
  // lives.h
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
