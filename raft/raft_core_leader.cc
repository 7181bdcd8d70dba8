// The leader's part of RaftCore: heartbeats, replication, commits and client requests.
#include <algorithm>
#include <utility>

#include "raft/check.h"
#include "raft/raft_core.h"

namespace quorate::raft {

void RaftCore::BecomeLeader() {
  QUORATE_CHECK(!IsReturning());
  role_state_.Lead();
  next_.SetRoleChanged();
  term_start_ = log_.last_index().Next();
  disk_lag_.Forget();
  MarkActive();
  // Start before appending the no-op, so that followers are probed at the entry before it.
  replication_.Start(configuration(), log_.last_index(), clock_.for_waits());
  uncommitted_.Reset();
  rounds_.Reset();
  // The no-op commits earlier terms' entries, which counting copies may not (Raft paper, section
  // 8).
  log_.Append(Entry{role_state_.term(), term_start_, EntryKind::kNoop, nullptr});
  // The first round is the appends that carry this entry.
  OpenRound();
  WantFlush();
}

MonotonicTime RaftCore::AliveSince() const {
  return quiet() ? MonotonicTime::min() : clock_.for_waits() - config_.election_timeout_min;
}

bool RaftCore::DiskLagsBehind() const {
  return disk_lag_.IsTooLong(disk_.latency(), clock_.for_waits());
}

void RaftCore::TickLeader() {
  // Check-quorum (Raft thesis, section 6.2): a leader that hears from no majority steps down, so
  // that clients go elsewhere and reads do not wait forever. So does a leader that cannot write,
  // whose heartbeats would otherwise prevent an election.
  const MonotonicTime heard = replication_.QuorumHeard(configuration(), clock_.for_waits());
  disk_lag_.Measure({.here = disk_.persisted(),
                     .elsewhere = replication_.QuorumMatch(configuration(), LogIndex())},
                    clock_.for_waits());
  const Duration silence_max = config_.election_timeout_min * (expects_late_messages_ ? 4 : 1);
  if (clock_.for_waits() - heard >= silence_max || DiskLagsBehind()) {
    BecomeFollower(role_state_.term(), ReplicaId());
    return;
  }
  // A follower that is merely slow still answers heartbeats.
  const MonotonicTime silent_since = clock_.for_waits() - 4 * config_.election_timeout_min;
  for (auto& [replica, progress] : replication_.followers()) {
    if (progress.last_heard() <= silent_since) {
      progress.FellSilent();
    }
  }
  transfer_.EndIfLate(clock_.now());
  if (clock_.now() - rounds_.newest_sent() >= config_.heartbeat_interval) {
    BroadcastHeartbeat();
  }
  if (config_.commit_rides_along && replication_.OwesCommit(CurrentAppendHeader().commit)) {
    replication_.WantCommitSent();
  }
}

// ---- Requests of the layer above.

absl::StatusOr<ProposalPosition> RaftCore::Propose(
    std::span<const std::shared_ptr<const std::string>> chunks, MonotonicTime now) {
  QUORATE_CHECK(!chunks.empty() && std::ranges::count(chunks, nullptr) == 0);
  clock_.Advance(now);
  if (!role_state_.leads()) {
    return absl::UnavailableError("not the leader");
  }
  MarkActive();
  if (transfer_.IsInProgress()) {
    return absl::UnavailableError("leadership is being handed over");
  }
  size_t bytes = 0;
  for (const auto& chunk : chunks) {
    bytes += Entry().ByteSize() + chunk->size();
  }
  if (!uncommitted_.Admits(bytes)) {
    return absl::ResourceExhaustedError("too many uncommitted bytes are waiting for a majority");
  }
  for (const auto& chunk : chunks) {
    log_.Append({role_state_.term(), log_.last_index().Next(), EntryKind::kCommand, chunk});
    if (&chunk != &chunks.back()) {
      pace_.Add(log_.last_index());
    }
  }
  uncommitted_.Add(log_.last_index(), bytes);
  PaceChunks();
  WantFlush();
  return ProposalPosition{role_state_.term(), log_.last_index()};
}

void RaftCore::PaceChunks() {
  const LogIndex before = log_.unstable().last_unheld();
  log_.unstable().HoldFrom(pace_.Advance(std::min(log_.commit(), disk_.persisted()), clock_.now()));
  if (log_.unstable().last_unheld() > before) {
    WantFlush();
  }
}

void RaftCore::ReleaseChunks() {
  pace_ = {};
  PaceChunks();
}

absl::Status RaftCore::ReadIndex(uint64_t context, MonotonicTime now) {
  clock_.Advance(now);
  if (!role_state_.leads()) {
    return absl::UnavailableError("not the leader");
  }
  MarkActive();
  absl::Status added = reads_.Add(context);
  if (added.ok()) {
    MaybeOpenReadRound();
  }
  return added;
}

void RaftCore::StepDown(MonotonicTime now) {
  clock_.Advance(now);
  if (!role_state_.leads()) {
    return;
  }
  MarkActive();
  BecomeFollower(role_state_.term(), ReplicaId());
}

absl::Status RaftCore::TransferLeadership(ReplicaId target, MonotonicTime now) {
  clock_.Advance(now);
  if (!role_state_.leads()) {
    return absl::UnavailableError("not the leader");
  }
  const std::vector<ReplicaId>& voters = configuration().voters;
  if (target == config_.self || !std::ranges::contains(voters, target)) {
    return absl::InvalidArgumentError("the target must be a voter other than the leader");
  }
  if (const Progress* progress = replication_.Find(target); progress && progress->returning()) {
    return absl::FailedPreconditionError("the target lost power and has not recovered yet");
  }
  MarkActive();
  if (transfer_.target() == target) {
    return absl::OkStatus();
  }
  if (transfer_.IsInProgress()) {
    return absl::FailedPreconditionError("a transfer is under way");
  }
  transfer_.Begin(target, clock_.now() + config_.election_timeout_min + election_.round_trip());
  ReleaseChunks();  // the target needs the whole log in time
  MaybeFinishTransfer();
  return absl::OkStatus();
}

void RaftCore::MaybeFinishTransfer() {
  const ReplicaId target = transfer_.awaited();
  if (target.IsZero()) {
    return;
  }
  const Progress* progress = replication_.Find(target);
  if (progress == nullptr || progress->match() < log_.last_index()) {
    return;
  }
  transfer_.Asked();
  // However late TimeoutNow arrives, the election that it starts overrides all vote promises.
  rounds_.ForbidLease();
  next_.SetRoleChanged();  // the driver withdraws the lease before it sends anything
  Send(target, TimeoutNowRequest{});
}

ReplicaId RaftCore::TransferCandidate() const {
  return FindSuccessor(configuration().voters, replication_, AliveSince());
}

// ---- Rounds of heartbeats, and what follows from them.

void RaftCore::OpenRound() {
  const uint64_t round = rounds_.Open(clock_.now());
  if (CommittedInOwnTerm()) {
    reads_.AssignRound(round, log_.commit());
  }
  OnRoundsAnswered();  // a sole voter confirms its own round
}

void RaftCore::BroadcastHeartbeat() {
  OpenRound();
  const bool quiet = quiescence_.Offer(IsGroupIdle(), rounds_.newest());
  for (const auto& [replica, progress] : replication_.followers()) {
    Send(replica, HeartbeatRequest{std::min(CurrentAppendHeader().commit, progress.match()),
                                   rounds_.newest(), quiet, CureFor(progress, log_.commit())});
  }
  if (replication_.followers().empty()) {
    MaybeGoQuiet();
  }
}

// Before an entry of the own term is committed, the commit index may lie behind what earlier
// leaders acknowledged, so no read gets an index from it (Raft thesis, section 6.4, step 1).
void RaftCore::MaybeOpenReadRound() {
  if (CommittedInOwnTerm() && reads_.WantsRound()) {
    BroadcastHeartbeat();
  }
}

void RaftCore::OnRoundsAnswered() {
  const uint64_t round = replication_.QuorumRound(configuration(), rounds_.newest());
  if (round <= rounds_.confirmed()) {
    return;
  }
  rounds_.Confirm(round);
  reads_.Confirm(rounds_.confirmed(), next_.reads());
  MaybeOpenReadRound();
}

std::optional<Lease> RaftCore::CurrentLease(MonotonicTime now) const {
  if (!HasAppliedOwnTerm() || quiet()) {
    return std::nullopt;
  }
  const std::optional<MonotonicTime> end = rounds_.LeaseEnd();
  if (!end || now >= *end) {
    return std::nullopt;
  }
  return Lease{role_state_.term(), *end};
}

// ---- Replicating and committing entries.

Replication::AppendHeader RaftCore::CurrentAppendHeader() const {
  return {.commit = std::min(log_.commit(), applies_.applied()), .round = rounds_.newest()};
}

void RaftCore::FlushAppends() {
  if (!replication_.flush_wanted()) {
    return;
  }
  for (auto& [replica, progress] : replication_.followers()) {
    while (std::optional<AppendRequest> append =
               replication_.NextAppend(&progress, log_, CurrentAppendHeader())) {
      Send(replica, *std::move(append));
    }
  }
  replication_.Flushed();
}

bool RaftCore::HandleFollowerLife(const Message& message, Progress* progress) {
  switch (UpdateLife(message, log_.last_index().Next(), progress)) {
    case LifeChange::kNone:
      return true;
    case LifeChange::kStale:
      return false;
    case LifeChange::kReturning:
      if (transfer_.target() == message.from) {
        transfer_.End();
      }
      log_.Append(Entry{role_state_.term(), progress->cure_index(), EntryKind::kNoop, nullptr});
      break;
    case LifeChange::kCured:
      break;
  }
  WantFlush();
  return true;
}

void RaftCore::MaybeCommit() {
  const LogIndex match = replication_.QuorumMatch(configuration(), disk_.persisted());
  // Only entries of this term commit by counting copies. Earlier ones commit with them.
  if (match < term_start_ || !log_.CommitTo(match)) {
    return;
  }
  uncommitted_.CommittedTo(log_.commit());
  PaceChunks();
  WantFlush();
  MaybeOpenReadRound();
  OnCommitted();
}

}  // namespace quorate::raft
