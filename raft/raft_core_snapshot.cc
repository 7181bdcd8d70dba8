// Log compaction and snapshots (Raft paper, section 7). The driver handles the snapshot's data.
#include <algorithm>

#include "raft/check.h"
#include "raft/raft_core.h"

namespace quorate::raft {

bool RaftCore::CompactTo(LogIndex index) {
  QUORATE_CHECK(index <= applies_.applied(), "what is not applied is needed");
  return log_.CompactTo(index);
}

// ---- The leader.

void RaftCore::WantSnapshot(ReplicaId follower, Progress* progress) {
  progress->AwaitSnapshot(log_.compacted_index().Next());
  next_.WantSnapshot(follower);
}

void RaftCore::ReportSnapshot(ReplicaId follower, std::optional<LogIndex> installed,
                              MonotonicTime now) {
  clock_.Advance(now);
  Progress* progress = replication_.Find(follower);
  if (progress == nullptr) {
    return;
  }
  if (installed) {
    installed = std::min(*installed, log_.last_index());
  }
  progress->SnapshotEnded(installed);
  WantFlush();
}

// ---- The follower.

bool RaftCore::IsUsable(const SnapshotMeta& snapshot, Term leader_term) const {
  return !snapshot.term.IsZero() && snapshot.term <= leader_term &&
         CheckConfiguration(snapshot.configuration).ok();
}

SnapshotOutcome RaftCore::InstallSnapshot(const SnapshotMeta& snapshot, ReplicaId leader,
                                          Term leader_term, MonotonicTime now) {
  clock_.Advance(now);
  if (!IsUsable(snapshot, leader_term) || !log_error_.ok()) {
    return SnapshotOutcome::kIgnored;
  }
  MarkActive();
  if (leader_term > role_state_.term()) {
    BecomeFollower(leader_term, leader);
  }
  // A leader's log holds all that was ever committed.
  if (role_state_.leads() || next_.IsInstalling()) {
    return SnapshotOutcome::kIgnored;
  }
  if (snapshot.index <= log_.commit()) {
    AnswerSnapshot(leader, leader_term, log_.commit());
    return SnapshotOutcome::kIgnored;
  }
  if (log_.Matches(snapshot.index, snapshot.term)) {
    log_.CommitTo(snapshot.index);
    AnswerSnapshot(leader, leader_term, snapshot.index);
    return SnapshotOutcome::kAlreadyInLog;
  }
  // The snapshot covers committed entries, so conflicting local entries can never commit.
  BecomeFollower(role_state_.term(), role_state_.leader());
  log_.Reset(snapshot.index, snapshot.term);
  disk_.Reset();
  applies_.Reset(snapshot.index);
  configurations_.Reset(snapshot.index, snapshot.configuration);
  next_.Install(snapshot);
  next_.SetRoleChanged();
  AnswerSnapshot(leader, leader_term, snapshot.index);
  return SnapshotOutcome::kInstalls;
}

// The response goes to the current leader, which need not be the snapshot's sender.
void RaftCore::AnswerSnapshot(ReplicaId leader, Term leader_term, LogIndex match) {
  const ReplicaId to = role_state_.leader().IsZero() && leader_term == role_state_.term()
                           ? leader
                           : role_state_.leader();
  if (to.IsZero() || to == config_.self) {
    return;
  }
  AppendResponse response;
  response.accepted = true;
  response.match_index = match;
  Send(to, response);
}

}  // namespace quorate::raft
