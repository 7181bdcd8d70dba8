#include "raft/raft_core.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "raft/check.h"
#include "raft/handlers.h"
#include "raft/message_rules.h"
#include "raft/quorum.h"

namespace quorate::raft {

RaftCore::RaftCore(const RaftConfig& config, const LogStorage* storage, LogIndex applied,
                   MonotonicTime now)
    : config_(config),
      clock_(config.wait_step_max, now),
      role_state_(config.self, storage->InitialHardState()),
      // A replica without a term has never responded to a leader.
      election_(config, !role_state_.term().IsZero(), clock_),
      quiescence_(config.quiet_after),
      configurations_(storage->CompactedIndex(), storage->CompactedConfiguration()),
      // What was applied was committed, even if the stored commit index lags behind.
      log_(storage, std::max(role_state_.held().commit, applied)),
      disk_(role_state_.held(), log_.last_index()),
      applies_(std::max(applied, storage->CompactedIndex()), config.unapplied_bytes_max),
      next_(role_state_.held()),
      replication_(config_),
      rounds_(config),
      reads_(config.pending_reads_max),
      uncommitted_(config.uncommitted_bytes_max),
      disk_lag_(config.election_timeout_min) {
  LoadConfigurations();
  // The log must continue from the applied index, or entries would be skipped.
  if (applied < log_.compacted_index() || applied > log_.last_index()) {
    log_error_ = absl::DataLossError(
        fmt::format("the applied index is {}, but the log starts after {} and ends at {}",
                    applied.value(), log_.compacted_index().value(), log_.last_index().value()));
  }
}

void RaftCore::Send(ReplicaId to, Term term, MessageBody body) {
  const HardState& durable = disk_.durable();
  next_.outbox().Send(
      Message{config_.self, to, term, std::move(body), role_state_.held().life, durable.cured},
      durable.term);
}

// ---- Messages: the term rule first, then the table.

void RaftCore::Step(const Message& message, MonotonicTime now) {
  clock_.Advance(now);
  if (message.to != config_.self || message.from == config_.self || message.from.IsZero()) {
    return;
  }
  if (!AcceptsSender(message, {role_state_, configuration(), log_})) {
    return;
  }
  // This precedes the term check, because a message with another term wakes the replica too.
  if (quiet()) {
    WakeOnMessage(message);
  }
  if (message.term < role_state_.term()) {
    if (auto answer = AnswerToOlderTerm(message.body, log_.last_index())) {
      Send(message.from, *std::move(answer));
    }
    return;
  }
  if (message.term > role_state_.term() && !EnterTermOf(message)) {
    return;
  }
  if (const Handler handler = FindHandler(role_state_.role(), message.body)) {
    handler(*this, message);
  }
}

bool RaftCore::EnterTermOf(const Message& message) {
  const LaterTerm later = ClassifyLaterTerm(message.body, MustProtectLeader());
  if (later == LaterTerm::kEnters || later == LaterTerm::kFollows) {
    BecomeFollower(message.term, later == LaterTerm::kFollows ? message.from : ReplicaId());
  }
  return later != LaterTerm::kRefused;
}

bool RaftCore::MustProtectLeader() const {
  if (role_state_.leads()) {
    return true;
  }
  // Where no other vote counts, no other leader can exist.
  return election_.PromiseHolds(clock_) && !IsSoleVoter(configuration(), config_.self);
}

// ---- Roles.

void RaftCore::BecomeFollower(Term term, ReplicaId leader) {
  const bool led = role_state_.leads();
  if (role_state_.Follow(term, leader)) {
    next_.SetRoleChanged();
  }
  if (led) {
    ReleaseChunks();
    replication_.Stop();
    rounds_.Reset();
    uncommitted_.Reset();
    reads_.RefuseAll(next_.reads_refused());
    next_.WantNoSnapshots();
    transfer_.End();
    election_.RestartTimer(clock_);
  }
}

bool RaftCore::MayCampaign() const {
  return !role_state_.leads() && log_error_.ok() && !next_.IsInstalling() && !IsReturning() &&
         IsEligible() && !MustProtectLeader();
}

void RaftCore::Campaign(MonotonicTime now) {
  clock_.Advance(now);
  MarkActive();
  if (MayCampaign()) {
    StartPreVote();
  }
}

void RaftCore::Tick(MonotonicTime now) {
  clock_.Advance(now);
  if (quiet()) {
    return;
  }
  if (role_state_.leads()) {
    TickLeader();
    return;
  }
  if (!election_.TimedOut(clock_)) {
    return;
  }
  // A replica that cannot write can neither vote for itself nor lead; it must not disturb others.
  if (MayCampaign() && !expects_late_messages_ &&
      !disk_.IsStuck(config_.election_timeout_min, clock_.for_waits())) {
    StartPreVote();
    return;
  }
  election_.RestartTimer(clock_);
  // A leader that is quiet, or in an older term, has no other way to learn of the power loss.
  if (IsReturning()) {
    AskForLeader();
  }
}

void RaftCore::StartPreVote() {
  election_.RestartTimer(clock_);
  if (IsSoleVoter(configuration(), config_.self)) {
    if (role_state_.role() != Role::kCandidate) {
      StartElection(false);
    }
    return;
  }
  if (role_state_.PreCampaign()) {
    next_.SetRoleChanged();
  }
  election_.StartTally();
  election_.Record(config_.self, true);
  for (ReplicaId member : Members(configuration())) {
    if (member == config_.self || !IsVoter(configuration(), member)) {
      continue;
    }
    Send(member, role_state_.term().Next(), PreVoteRequest{log_.last_index(), log_.last_term()});
  }
}

void RaftCore::StartElection(bool transfer) {
  role_state_.Campaign();
  next_.SetRoleChanged();
  election_.AwaitVotes(clock_, disk_.latency());
  election_.StartTally();
  for (ReplicaId member : Members(configuration())) {
    if (member == config_.self || !IsVoter(configuration(), member)) {
      continue;
    }
    Send(member, VoteRequest{log_.last_index(), log_.last_term(), transfer});
  }
}

void RaftCore::ActOnVotes() {
  const VoteResult result = election_.Result(configuration());
  if (result == VoteResult::kPending) {
    return;
  }
  if (result == VoteResult::kLost) {
    BecomeFollower(role_state_.term(), ReplicaId());
  } else if (role_state_.role() == Role::kPreCandidate) {
    StartElection(false);
  } else if (role_state_.role() == Role::kCandidate) {
    BecomeLeader();
  }
}

}  // namespace quorate::raft
