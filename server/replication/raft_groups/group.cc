#include "server/replication/raft_groups/group.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "fmt/format.h"
#include "raft/configuration.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/change_feed.h"
#include "server/replication/raft_groups/append_budget.h"
#include "server/replication/raft_groups/raft_codec.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {
namespace {

constexpr uint32_t kLogFullDelayMs = 1000;
constexpr int kTicksBetweenLogChecks = 40;
constexpr int kTicksBetweenMembershipChecks = 4;
constexpr int kTicksBetweenClaims = 4;
constexpr char kReturning[] =
    "; this replica lost power, or its disk failed, and may lack writes: it waits for a majority "
    "of others";

raft::RaftConfig ConfigOf(const HostContext& context, const ReplicaSpec& spec) {
  raft::RaftConfig config;
  config.self = spec.self;
  config.seed = context.runtime.seed ^ spec.group.value() ^ spec.self.value();
  config.election_timeout_min = context.options.election_timeout_min;
  config.election_timeout_max = context.options.election_timeout_max;
  config.heartbeat_interval = context.options.heartbeat_interval;
  config.clock_drift_max = context.options.clock_drift_max;
  config.lease_enabled = spec.lease_enabled;
  config.quiet_after = context.options.quiet_after;
  config.commit_rides_along = true;
  return config;
}

// On an exhausted disk a replica drops the entries that its leader goes on committing. Without a
// live leader that has room, no replica is known to be newer, and it serves what it has.
bool FindsOldData(const ReadRequest& read, const ImpairedNodes& nodes, NodeId self, NodeId leader) {
  const auto is_exhausted = [&nodes](NodeId node) {
    return ImpairmentOf(nodes, node).disk.level == DiskLevel::kExhausted;
  };
  return read.applied_from == raft::LogIndex() && !read.group().IsZero() && is_exhausted(self) &&
         !leader.IsZero() && !is_exhausted(leader) && !ImpairmentOf(nodes, leader).dead;
}

void OfferSnapshots(const std::vector<ReplicaId>& followers, const ReplicaSpec& spec,
                    raft::RaftNode* leader, SnapshotInstaller* snapshots, MonotonicTime now) {
  for (const ReplicaId follower : followers) {
    if (const NodeId node = NodeOfMember(spec, follower); !node.IsZero()) {
      snapshots->Offer({.group = spec.group,
                        .from = spec.self,
                        .to = follower,
                        .leader_term = leader->term(),
                        .to_read_replica = spec.IsReadReplica(follower)},
                       node);
    } else {
      leader->ReportSnapshot(follower, std::nullopt, now);
    }
  }
}

std::vector<AppendBudget::Inflight> InflightOf(const raft::RaftNode& leader,
                                               const ReplicaSpec& spec, const auto& is_exhausted) {
  std::vector<AppendBudget::Inflight> parts;
  for (const raft::InflightAppends& follower : leader.UnderWay()) {
    // Nothing is sent to a follower whose node is unknown.
    const NodeId node = NodeOfMember(spec, follower.follower);
    if (!node.IsZero() && !is_exhausted(node) && (follower.bytes > 0 || follower.held_back)) {
      parts.push_back({.node = node, .bytes = follower.bytes, .held_back = follower.held_back});
    }
  }
  return parts;
}

}  // namespace

Group::Group(HostContext* context, DeadlineQueue* deadlines, const ImpairedNodes* impaired,
             std::shared_ptr<AppliedSink> worker, ReplicaSpec spec, RecoveredReplica replica,
             MonotonicTime now)
    : context_(context),
      impaired_(impaired),
      worker_(std::move(worker)),
      spec_(std::move(spec)),
      log_(std::move(replica.log)),
      state_(std::move(replica.state)),
      slot_(context->directory.FindOrMake(spec_.group)),
      self_node_(NodeOf(spec_.self)),
      publisher_(context, spec_.group, self_node_),
      node_(ConfigOf(*context, spec_), log_.get(), raft::LogIndex(state_->meta().applied_index()),
            now),
      times_(state_->meta().last_stamp(), now),
      writes_(deadlines),
      reads_(deadlines),
      lock_waiters_(deadlines),
      pause_(&context->metrics),
      leadership_(context, deadlines, impaired),
      snapshots_(context->snapshots),
      log_compaction_(spec_.group, context->options, &context->retained_logs),
      samples_(context->notes, spec_.group, raft::LogIndex(state_->meta().applied_index())),
      handed_over_(state_->meta().applied_index()) {
  slot_->time_zero = now - std::chrono::microseconds(state_->meta().age_us());
  publisher_.PublishRole(node_.role(), node_.term());
  PublishStats(node_.Status());
  const bool is_new = log_->LastIndex().IsZero() && log_->InitialHardState().term.IsZero();
  const bool preferred = !spec_.members.empty() && spec_.members.front().first == spec_.self;
  if (spec_.members.size() == 1 || (is_new && preferred && spec_.founding)) {
    leadership_.Claim(&node_, now);
  }
}

void Group::UpdateSpec(ReplicaSpec spec) {
  if (spec.self != spec_.self) {
    return;
  }
  node_.EnableLease(spec.lease_enabled);
  if (!spec.lease_enabled) {
    publisher_.PublishLease(spec, std::nullopt);
  }
  spec_ = std::move(spec);
  cleanup_entries_ = spec_.changes_ms == 0 ? cleanup_entries_ : 0;
  membership_.OnNewSpec();
  leadership_.OnNewSpec();
  if (MustStayAwake()) {
    node_.Wake(context_->Now());
  }
}

// ---- What comes in.

void Group::Step(const raft::Message& message, MonotonicTime now) {
  if (InService() && TakeSpace(message)) {
    stops_.Notice(message);
    node_.Step(message, now);
    leader_heard_ = message.from == node_.leader() ? now : leader_heard_;
  }
}

void Group::Tick(MonotonicTime now) {
  if (!InService()) {
    return;
  }
  const bool led = IsLeader();
  backlog_.Tick();
  const Pressure& pressure = *context_->runtime.pressure;
  node_.ExpectLateMessages(led ? pressure.MayDelayMessages(now)
                               : pressure.HasStalled(now) &&
                                     now - leader_heard_ < context_->options.election_timeout_max);
  node_.Tick(now);
  if (led && !IsLeader()) {
    leadership_.ReportStepDown(spec_, node_.DiskLagsBehind()
                                          ? "its disk is slower than its followers' disks"
                                          : "it does not hear from a majority");
  }
  if (++ticks_ % kTicksBetweenClaims == 0) {
    leadership_.ClaimAgain(&node_, now);
  }
  leadership_.Check(node_);
  if (pause_.TimesOut(now)) {
    AwaitLocks({}, now);
  }
  if (ticks_ % kTicksBetweenMembershipChecks == 0) {
    if (membership_.Drive(spec_, log_->ByteSize(), &node_, now)) {
      for (ReplicaListener* const listener : context_->listeners) {
        listener->OnSettled(spec_.group, spec_.placement_epoch, spec_.target_voters);
      }
    }
    leadership_.YieldIfDamaged(spec_, &node_, now);
    leadership_.YieldIfImpaired(spec_, IsStuck(now), &node_, now, [&] { LogTime(now); });
    leadership_.ReturnToPreferred(spec_, &node_, now, [&] { LogTime(now); });
  }
  if (ticks_ % kTicksBetweenLogChecks == 0) {
    Maintain(now);
    distance_.Tick(spec_, *context_->round_trips, &slot_->lease, &node_, now);
  }
  if (MustStayAwake()) {
    node_.Wake(now);
  }
}

bool Group::MustStayAwake() const {
  if (!IsLeader()) {
    return false;
  }
  if (writes_.size() > 0 || reads_.size() > 0 || leadership_.IsHandingOver() || spec_.moving ||
      pause_.HoldsWrites() || HasStrayed(spec_, node_.configuration())) {
    return true;
  }
  return awaits_space_ || HasBetterLeader(spec_, node_.configuration(), *impaired_);
}

void Group::Maintain(MonotonicTime now) {
  const raft::RaftStatus status = node_.Status();
  PublishStats(status);
  if (!status.log_error.ok()) {
    SetFault(fmt::format("the log cannot be read: {}", std::string(status.log_error.message())),
             absl::IsDataLoss(status.log_error), now);
  }
  if (InService()) {
    TruncateLog(status, now);
    AgeChangesIfSpaceIsShort(now);
    recent_values_.Update(applied_, now);
  }
}

std::optional<Refusal> Group::WhyNotServed() const {
  if (!fault_.empty()) {
    return Quarantined(fault_);
  }
  if (IsLeader()) {
    return std::nullopt;
  }
  const NodeId leader = NodeOf(node_.leader());
  if (leader.IsZero() || leader == self_node_) {
    return Refusal{.reason = kv::v1::REASON_NO_LEADER,
                   .message = fmt::format("partition {} of keyspace \"{}\" has no leader now{}",
                                          spec_.partition, spec_.keyspace,
                                          node_.returning() ? kReturning : "")};
  }
  return NotLeader(leader);
}

std::optional<Refusal> Group::WhyNotWritten(const WriteRequest& write) const {
  if (auto refusal = WhyNotServed(); refusal || BypassesLimits(write.command())) {
    // A backup begins with a probe, and should learn why that would never be committed.
    const bool is_probe = write.command().has_pause() &&
                          write.command().pause().kind() == internal::v1::PauseCommand::KIND_PROBE;
    return !refusal && is_probe ? WhyNoMajorityFor({}) : refusal;
  }
  if (lock_waiters_.HoldsBack(write)) {
    return Refusal{.reason = kv::v1::REASON_CONFLICT,
                   .message = "earlier requests are waiting for one of the keys; try again"};
  }
  if (writes_.size() >= context_->options.pending_writes_max) {
    return QueueFull(fmt::format("{} writes are pending in this partition", writes_.size()));
  }
  if (log_->ByteSize() >= context_->options.log_bytes_max) {
    return Refusal{.reason = kv::v1::REASON_LOG_FULL,
                   .message = fmt::format("the partition's log reached its limit of {} bytes",
                                          context_->options.log_bytes_max),
                   .retry_delay_ms = kLogFullDelayMs};
  }
  return TakeSpace(write);
}

void Group::ProposeGathered(MonotonicTime now) {
  const std::vector<std::shared_ptr<WriteRequest>> writes = writes_.TakeGathered();
  if (writes.empty()) {
    return;
  }
  WriteRequest& first = *writes.front();
  std::optional<Refusal> refusal = WhyNotServed();  // the turn may have deposed this leader
  absl::Status status;
  if (!refusal) {
    status = ProposeWrite(first, now).status();
  }
  if (!status.ok()) {
    refusal = NotProposed(status);
  }
  for (const std::shared_ptr<WriteRequest>& write : writes) {
    if (refusal) {
      write->Refuse(*refusal);
      continue;
    }
    write->MarkProposed(first.term(), first.index());
    writes_.Add(write);
    if (write->sampled()) {
      samples_.AddOwn(first.index(), node_.Status(), spec_, now);
    }
  }
  if (!refusal && (first.command().has_fence() || first.command().has_copy())) {
    fence_index_ = first.index();
  }
}

void Group::ReadApplied(std::shared_ptr<ReadRequest> request) {
  auto refusal = fault_.empty() ? reads_.WhyNoMore() : WhyNotServed();
  // A new replica must not report keys as absent just because it has not received them.
  if (AwaitsFirstData(spec_, node_.configuration(), /*has_applied=*/!handed_over_.IsZero())) {
    refusal = Refusal{.reason = kv::v1::REASON_NO_LEADER,
                      .message = "this replica is new, and has no data yet"};
  } else if (!refusal && FindsOldData(*request, *impaired_, self_node_, NodeOf(node_.leader()))) {
    refusal = NoRoomToApply();
  }
  if (refusal) {
    request->Refuse(*refusal);
    return;
  }
  reads_.ServeAsApplied(std::move(request));
}

void Group::Read(std::shared_ptr<ReadRequest> request, MonotonicTime now) {
  if (request->applied_from) {
    ReadApplied(std::move(request));
    return;
  }
  if (const auto pass = std::exchange(request->pass, std::nullopt);
      pass && pass->standing->replica == spec_.self && InService() && !reads_.WhyNoMore() &&
      node_.LearnCommit(pass->index, pass->standing->term)) {
    reads_.ServeWithPass(std::move(request), *pass);
    return;
  }
  node_.Wake(now);
  if (auto refusal = WhyNotServed(); refusal || (refusal = reads_.WhyNoMore())) {
    request->Refuse(*refusal);
    return;
  }
  slot_->lease.NoteWanted();
  if (node_.CurrentLease(now) && !stops_.lags()) {
    reads_.ServeUnderLease(std::move(request));
  } else {
    reads_.Gather(std::move(request));
  }
}

void Group::StepDown(std::string_view why, MonotonicTime now) {
  leadership_.StepDown(spec_, why, &node_, now);
}

void Group::HandOver(std::shared_ptr<void> under_way, MonotonicTime now) {
  ProposeGathered(now);
  if (InService()) {
    LogTime(now);
    leadership_.HandOver(spec_, std::move(under_way), &node_, now);
  }
}

void Group::Transfer(std::shared_ptr<TransferRequest> request, MonotonicTime now) {
  ProposeGathered(now);
  if (const auto refusal = WhyNotServed()) {
    request->Refuse(*refusal);
  } else if (request->to_node() == self_node_) {
    request->Answer();
  } else {
    LogTime(now);
    leadership_.Transfer(std::move(request), spec_, &node_, now);
  }
}

bool Group::TakesSnapshot(raft::Term leader_term) const {
  return InService() && !IsLeader() && leader_term >= node_.term() && snapshots_.IsFree();
}

void Group::OnSnapshotArrived(ArrivedSnapshot arrived, MonotonicTime now) {
  const internal::v1::ReplicaMeta& meta = arrived.staged->meta();
  auto outcome = raft::SnapshotOutcome::kIgnored;
  auto configuration = raft::DecodeConfiguration(meta.configuration());
  if (InService() && configuration.ok()) {
    outcome = node_.InstallSnapshot({.index = raft::LogIndex(meta.applied_index()),
                                     .term = raft::Term(meta.applied_term()),
                                     .configuration = *std::move(configuration)},
                                    arrived.route.from, arrived.route.leader_term, now);
  }
  snapshots_.Settle(std::move(arrived), outcome);
}

void Group::OnSnapshotSent(const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                           MonotonicTime now) {
  if (InService() && IsLeader() && route.leader_term == node_.term()) {
    node_.ReportSnapshot(route.to, index, now);
  }
}

void Group::OnPersisted(const TurnOutput::Persisting& share, MonotonicTime now) {
  if (stopped_) {
    return;
  }
  node_.OnPersisted(share.token, now);
  writes_.MarkDurable(share.last_index, now);
  samples_.OnDurable(share.last_index, now);
}

void Group::OnApplied(AppliedNotice notice, MonotonicTime now) {
  for (const auto& request : notice.finished) {
    request->is_write() ? writes_.Finish(*request) : reads_.Finish(*request);
  }
  times_.Applied(notice.last_stamp);
  if (!notice.index.IsZero()) {  // zero: the notice comes from FinishLate
    // Between its attempts, the entry may wait for the readers instead.
    const auto since = notice.index == applied_ ? awaits_space_ : std::nullopt;
    awaits_space_ = notice.awaits_space ? since.value_or(now) : since;
    applied_ = notice.index;
    before_chunks_ = notice.before_chunks;
    expiry_.OnApplied({.index = notice.index, .due_at = notice.due_at, .due_left = notice.due_left},
                      now);
    stops_.OnApplied(notice);
  }
  if (notice.snapshot_installed) {
    snapshots_.OnInstalled();
  }
  node_.OnApplied(notice.index);
  stops_.Update(times_.last_at(), now);
  if (!notice.fault.empty() && fault_.empty()) {
    SetFault(std::move(notice.fault), notice.damaged, now);
  }
  AwaitLocks(std::move(notice.blocked), now);
}

void Group::Quarantine(std::string_view why, MonotonicTime now) {
  if (InService()) {
    LogError("replica/quarantined", {{"group", spec_.group.value()}, {"fault", why}});
    SetFault(std::string(why), /*damaged=*/true, now);
  }
}

void Group::SetFault(std::string fault, bool damaged, MonotonicTime now) {
  fault_ = std::move(fault);
  if (damaged) {
    context_->damaged.Add(spec_.group, {.replica = spec_.self, .silent = true});
  }
  publisher_.PublishQuarantined();
  log_compaction_.Stop();
  node_.StepDown(now);
}

void Group::Stop(const Refusal& refusal) {
  stopped_ = true;
  CountUnapplied();
  publisher_.Withdraw();
  snapshots_.Stop();
  log_compaction_.Stop();
  writes_.RefuseAll(refusal);
  leadership_.Stop(refusal);
  reads_.RefuseAll(refusal);
  lock_waiters_.RefuseAll(refusal);
}

// ---- What goes out, at the end of a turn.

void Group::Flush(MonotonicTime now, TurnOutput* out) {
  if (stopped_) {
    return;
  }
  ProposeGathered(now);
  stops_.Update(times_.last_at(), now);
  StartReadRound(now);  // now, so that its heartbeats leave with this turn
  snapshots_.Flush(out);
  bool role_changed = false;
  while (node_.HasReady()) {
    raft::Ready ready = node_.TakeReady();
    role_changed |= ready.role_changed;
    Emit(std::move(ready), now, out);
  }
  if (IsBacklogAwaited()) {
    EmitBacklog(now, out);
  }
  // Committed writes were taken above, so only the rest fail with an unknown outcome.
  if (role_changed) {
    OnRoleChanged();
  }
  EmitReads(now, out);
  log_compaction_.Flush(out);
  CountUnapplied();
  PublishForReads(now);  // before any message is sent, such as a vote for another leader
  PublishQuiet(now);
}

void Group::StartReadRound(MonotonicTime now) {
  const uint64_t round = stops_.lags() ? 0 : reads_.BeginRound();
  if (round == 0) {
    return;
  }
  if (const absl::Status begun = node_.ReadIndex(round, now); !begun.ok()) {
    reads_.RefuseRound(round, WhyNotServed().value_or(QueueFull(std::string(begun.message()))));
  }
}

void Group::Emit(raft::Ready ready, MonotonicTime now, TurnOutput* out) {
  OfferSnapshots(ready.snapshots_wanted, spec_, &node_, &snapshots_, now);
  for (const raft::Message& message : ready.messages) {
    if (const NodeId node = NodeOf(message.to); !node.IsZero()) {
      out->messages[node].push_back(samples_.Flag(EncodeRaftMessage(spec_.group, message)));
    }
  }
  NoteReceived(ready, now);
  samples_.OnReady(ready, now);
  if (ready.snapshot) {
    EmitBacklog(now, out);
    EmitSnapshot(ready, out);
  } else {
    EmitLogPart(ready, out);
  }
  TakeConfirmedReads(ready);
  backlog_.Add(std::move(ready.committed_entries));
}

void Group::EmitSnapshot(raft::Ready& ready, TurnOutput* out) {
  handed_over_ = ready.snapshot->index;
  TurnOutput log_part;
  EmitLogPart(ready, &log_part);
  out->applies.push_back({.replica = state_,
                          .worker = worker_,
                          .snapshot = snapshots_.Install(std::move(log_part)),
                          .time_runs_from = times_.last_at()});
}

void Group::EmitLogPart(raft::Ready& ready, TurnOutput* out) {
  if (!ready.NeedsPersist() && ready.messages_after_persist.empty()) {
    return;
  }
  TurnOutput::Persisting share{
      .group = shared_from_this(),
      .token = ready.persist_token,
      .last_index = ready.entries.empty() ? raft::LogIndex() : ready.entries.back().index,
      .messages = {}};
  for (const raft::Message& message : ready.messages_after_persist) {
    if (const NodeId node = NodeOf(message.to); !node.IsZero()) {
      share.messages.emplace_back(node, EncodeRaftMessage(spec_.group, message));
    }
  }
  out->persisting.push_back(std::move(share));
  if (ready.NeedsPersist()) {
    const bool promises =
        fence_index_ && !ready.entries.empty() && ready.entries.back().index >= *fence_index_;
    if (promises) {
      fence_index_.reset();
    }
    out->appends.push_back({.group = spec_.group,
                            .hard_state = ready.hard_state,
                            .entries = std::move(ready.entries),
                            .reset = std::move(ready.snapshot),
                            .sync = ready.must_sync || promises || !spec_.buffered});
  }
}

bool Group::IsBacklogAwaited() const {
  return !backlog_.empty() &&
         (backlog_.due() || node_.role() != raft::Role::kFollower || writes_.size() > 0 ||
          reads_.size() > 0 || spec_.group.IsZero() || node_.quiet() || !InService() ||
          (context_->changes != nullptr && context_->changes->IsWanted(spec_.group)));
}

void Group::EmitBacklog(MonotonicTime now, TurnOutput* out) {
  if (backlog_.empty()) {
    return;
  }
  std::vector<raft::Entry> entries = backlog_.Take();
  handed_over_ = entries.back().index;
  auto writes = writes_.TakeCommitted(entries, now);
  out->applies.push_back({.replica = state_,
                          .worker = worker_,
                          .log = log_,
                          .entries = std::move(entries),
                          .writes = std::move(writes),
                          .time_runs_from = times_.last_at()});
}

void Group::TakeConfirmedReads(const raft::Ready& ready) {
  for (const raft::ReadState& read : ready.reads) {
    reads_.Confirm(read.context, read.index);
  }
  for (const uint64_t context : ready.reads_refused) {
    reads_.RefuseRound(context, WhyNotServed().value_or(Refusal{.reason = kv::v1::REASON_NO_LEADER,
                                                                .message = "leadership changed"}));
  }
}

void Group::EmitReads(MonotonicTime now, TurnOutput* out) {
  if (reads_.size() > 0 && IsStuck(now)) {
    reads_.RefuseAll(NoRoomToApply());
    out->applies.push_back({.replica = state_, .worker = worker_, .refuses_waiting_reads = true});
  } else if (auto reads = reads_.TakeServable(handed_over_, now); !reads.empty()) {
    out->applies.push_back({.replica = state_, .worker = worker_, .reads = std::move(reads)});
  }
}

void Group::OnRoleChanged() {
  publisher_.PublishRole(node_.role(), node_.term());
  publisher_.PublishLeader(fault_.empty() ? NodeOf(node_.leader()) : NodeId(), node_.term());
  leadership_.Check(node_);
  const raft::Term led = IsLeader() ? node_.term() : raft::Term();
  snapshots_.OnRoleChanged(spec_.group, led);
  writes_.OnRoleChanged(led);
  if (const auto refusal = WhyNotServed()) {
    lock_waiters_.RefuseAll(*refusal);
  }
}

// ---- The worker's AppendBudget.

void Group::AllowAppends(const AppendBudget& budget) {
  if (!IsLeader()) {
    return;
  }
  node_.SlowChunksBy(context_->runtime.pressure->bulk_slowdown());
  for (const auto* const replicas : {&spec_.members, &spec_.read_replicas}) {
    for (const auto& [member, node] : *replicas) {
      // An exhausted node drops commands, but may take the empty entry that lets a leader serve
      // reads.
      if (member != spec_.self) {
        node_.AllowAppends(member, IsExhausted(node) ? 1 : budget.Allowance(spec_.group, node));
      }
    }
  }
}

void Group::ReportInflight(AppendBudget* budget) const {
  const auto is_exhausted = [this](NodeId node) { return IsExhausted(node); };
  budget->Report(spec_.group, InService() && IsLeader() ? InflightOf(node_, spec_, is_exhausted)
                                                        : std::vector<AppendBudget::Inflight>());
}

}  // namespace quorate
