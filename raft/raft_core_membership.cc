// Changes of membership: joint consensus (Raft thesis, section 4.3), for one voter as for many.
//
// A change is one joint entry and, once that is committed, the entry that leaves it; whoever leads
// then appends the latter. Before the joint entry commits a new leader may never have heard of the
// change; after that it will be carried through. Only a group's only voter may take back a change
// that waits for others (withdrawal.h).
#include <utility>

#include "raft/membership_rules.h"
#include "raft/quorum.h"
#include "raft/raft_core.h"
#include "raft/withdrawal.h"

namespace quorate::raft {

void RaftCore::LoadConfigurations() {
  for (const Entry& entry : log_.StoredConfigurations()) {
    absl::StatusOr<Configuration> configuration = DecodeConfiguration(*entry.payload);
    if (!configuration.ok()) {
      // The membership is unknown, so this replica must not take part in any decision.
      log_error_ = configuration.status();
      return;
    }
    configurations_.Add(entry.index, *std::move(configuration));
  }
  configurations_.CommittedTo(log_.commit());
}

void RaftCore::CutLogAfter(LogIndex previous, Term previous_term) {
  log_.CutAfter(previous, previous_term);
  next_.LogWasCut();
  disk_.CutAfter(previous);
  if (configurations_.CutAfter(previous)) {
    next_.SetRoleChanged();
  }
}

void RaftCore::AppendFromLeader(const Entry& entry) {
  log_.Append(entry);
  if (entry.kind != EntryKind::kConfig) {
    return;
  }
  configurations_.CommittedTo(log_.commit());
  configurations_.Add(entry.index, *DecodeConfiguration(*entry.payload));
  next_.SetRoleChanged();
}

absl::StatusOr<ProposalPosition> RaftCore::ProposeConfiguration(const Configuration& target,
                                                                MonotonicTime now) {
  clock_.Advance(now);
  if (absl::Status wrong = CheckTarget(target); !wrong.ok()) {
    return wrong;
  }
  if (IsWithdrawal(target)) {
    // Drop the old term's lease and reads, if this replica still leads.
    BecomeFollower(role_state_.term(), ReplicaId());
    role_state_.Campaign();
    BecomeLeader();
    return AppendConfiguration(target);
  }
  if (absl::Status refused = CheckCanChangeMembership(); !refused.ok()) {
    return refused;
  }
  // AliveSince() would not do: new voters must have responded recently, even in a quiet group.
  const MembersView seen{.replication = replication_,
                         .last_index = log_.last_index(),
                         .alive_since = clock_.for_waits() - config_.election_timeout_min};
  absl::Status refused = CheckMembershipChange({.from = configuration(), .to = target}, seen,
                                               config_.promotion_lag_entries_max);
  if (!refused.ok()) {
    return refused;
  }
  MarkActive();
  return AppendConfiguration(FirstStep(configuration(), target));
}

bool RaftCore::IsWithdrawal(const Configuration& target) const {
  const Configuration& joint = configuration();
  if (target.voters != joint.outgoing || target.epoch < joint.epoch || !log_error_.ok() ||
      next_.IsInstalling() || IsReturning()) {
    return false;
  }
  const absl::StatusOr<Term> appended_in = log_.TermAt(configurations_.latest_index());
  return appended_in.ok() && MayWithdraw(config_.self, {.configuration = joint,
                                                        .appended_in = *appended_in,
                                                        .term = role_state_.term(),
                                                        .has_led = !term_start_.IsZero()});
}

absl::Status RaftCore::CheckCanChangeMembership() const {
  if (!role_state_.leads()) {
    return absl::UnavailableError("not the leader");
  }
  if (transfer_.IsInProgress()) {
    return absl::UnavailableError("leadership is being handed over");
  }
  // Before that an earlier leader's uncommitted change could still be cut and come back.
  if (!CommittedInOwnTerm()) {
    return absl::UnavailableError("nothing of this term is committed yet");
  }
  if (configurations_.latest_index() > log_.commit() || !configuration().outgoing.empty()) {
    return absl::FailedPreconditionError("another change of membership is under way");
  }
  return absl::OkStatus();
}

ProposalPosition RaftCore::AppendConfiguration(Configuration configuration) {
  const LogIndex index = log_.last_index().Next();
  log_.Append(Entry{role_state_.term(), index, EntryKind::kConfig,
                    std::make_shared<const std::string>(EncodeConfiguration(configuration))});
  configurations_.Add(index, std::move(configuration));
  replication_.SetMembers(this->configuration(), log_.last_index(), clock_.for_waits());
  // The lease resumes when a quorum of the new configuration has acknowledged a round.
  rounds_.ForgetLease();
  next_.SetRoleChanged();
  WantFlush();
  return {role_state_.term(), index};
}

void RaftCore::OnCommitted() {
  configurations_.CommittedTo(log_.commit());
  if (configurations_.latest_index() > log_.commit()) {
    return;
  }
  if (!configuration().outgoing.empty()) {
    AppendConfiguration(LeaveJoint(configuration()));
  } else if (!IsVoter(configuration(), config_.self)) {
    ResignAsRemoved();
  }
}

// A leader that is no voter any more has led to here without counting itself (Raft thesis, section
// 4.2.2). It names its successor, so that nobody waits for a time-out.
void RaftCore::ResignAsRemoved() {
  if (const ReplicaId successor = TransferCandidate(); !successor.IsZero()) {
    rounds_.ForbidLease();
    Send(successor, TimeoutNowRequest{});
  }
  BecomeFollower(role_state_.term(), ReplicaId());
}

}  // namespace quorate::raft
