// From the core to its driver and back: Ready, and what the driver reports.
#include <algorithm>
#include <utility>

#include "raft/raft_core.h"

namespace quorate::raft {

HardState RaftCore::CurrentHardState() const {
  HardState held = role_state_.held();
  held.commit = log_.commit();
  return held;
}

bool RaftCore::HasCommittedToHandOut() const {
  const LogIndex last = std::min(log_.commit(), disk_.persisted());
  return last > applies_.handed_out() && !applies_.Full() && log_error_.ok();
}

bool RaftCore::HasReady() const {
  return replication_.flush_wanted() || next_.HasAny(role_state_.held(), log_.unstable()) ||
         HasCommittedToHandOut();
}

Ready RaftCore::TakeReady() {
  FlushAppends();
  Ready ready = next_.Take(CurrentHardState(), &log_.unstable(), disk_.idle());
  if (ready.NeedsPersist()) {
    disk_.Add(ready, clock_.for_waits());
  }
  // This hands out nothing while a snapshot is being installed, as none of the log is durable.
  TakeCommitted(&ready);
  return ready;
}

void RaftCore::TakeCommitted(Ready* ready) {
  if (!HasCommittedToHandOut()) {
    return;
  }
  absl::StatusOr<std::vector<Entry>> entries =
      log_.Entries(applies_.handed_out().Next(), std::min(log_.commit(), disk_.persisted()),
                   config_.apply_bytes_max);
  if (!entries.ok()) {
    log_error_ = entries.status();
    return;
  }
  applies_.HandOut(*entries);
  ready->committed_entries = *std::move(entries);
  ReleaseMemory();
}

// Durable entries stay in memory until they are handed out, which spares reading them back; but not
// more of them than the bound, when the majority or the applying is slow.
void RaftCore::ReleaseMemory() {
  log_.unstable().Release(std::min(applies_.handed_out(), disk_.persisted()));
  if (log_.unstable().bytes() > config_.cached_bytes_max) {
    log_.unstable().Release(disk_.persisted());
  }
}

void RaftCore::OnPersisted(uint64_t token, MonotonicTime now) {
  clock_.Advance(now);
  next_.OnPersisted(token);
  disk_.Complete(token, clock_.for_waits());
  const HardState& durable = disk_.durable();
  // A candidate's own vote counts like any other: when it is durable.
  if (role_state_.role() == Role::kCandidate && durable.term == role_state_.term() &&
      durable.voted_for == config_.self) {
    election_.Record(config_.self, true);
    ActOnVotes();
  }
  if (role_state_.leads()) {
    PaceChunks();
    MaybeCommit();
  }
  ReleaseMemory();
}

void RaftCore::OnApplied(LogIndex index) {
  applies_.Applied(index);
  if (!CommittedInOwnTerm()) {
    return;
  }
  // Followers may now be told that these entries are committed.
  if (!config_.commit_rides_along && replication_.OwesCommit(CurrentAppendHeader().commit)) {
    WantFlush();
  }
}

RaftStatus RaftCore::Status() const {
  RaftStatus status;
  status.role = role_state_.role();
  status.hard_state = CurrentHardState();
  status.returning = IsReturning();
  status.leader = role_state_.leader();
  status.compacted_index = log_.compacted_index();
  status.last_index = log_.last_index();
  status.persisted_index = disk_.persisted();
  status.commit = log_.commit();
  status.applied = applies_.applied();
  status.committed_in_own_term = CommittedInOwnTerm();
  status.log_error = log_error_;
  status.configuration = configuration();
  status.configuration_index = configurations_.latest_index();
  status.transfer_target = transfer_.target();
  status.followers = replication_.Describe(AliveSince());
  return status;
}

}  // namespace quorate::raft
