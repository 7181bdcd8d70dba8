#include "raft/role_state.h"

#include "raft/check.h"
#include "raft/lives.h"

namespace quorate::raft {

bool RoleState::IsVoteFree(ReplicaId candidate, Term term) const {
  if (term > held_.term) {
    return true;
  }
  return held_.voted_for == candidate || (held_.voted_for.IsZero() && leader_.IsZero());
}

bool RoleState::Follow(Term term, ReplicaId leader) {
  QUORATE_CHECK(term >= held_.term);
  const bool later = term > held_.term;
  if (later) {
    held_.term = term;
    held_.voted_for = ReplicaId();
  }
  return Take(Role::kFollower, leader) || later;
}

void RoleState::Campaign() {
  held_.term = held_.term.Next();
  held_.voted_for = self_;
  Take(Role::kCandidate, ReplicaId());
}

void RoleState::Vote(ReplicaId candidate) {
  QUORATE_CHECK(IsVoteFree(candidate, held_.term));
  held_.voted_for = candidate;
}

void RoleState::TakeCure(const Cure& cure, LogIndex commit) {
  raft::TakeCure(cure, commit, &held_);
}

bool RoleState::Take(Role role, ReplicaId leader) {
  const bool changes = role != role_ || leader != leader_;
  role_ = role;
  leader_ = leader;
  return changes;
}

}  // namespace quorate::raft
