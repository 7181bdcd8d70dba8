#include "server/cluster/controllers/placement_controller.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "server/cluster/state/state_lookup.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kMoveProposalTimeout = std::chrono::seconds(2);
// At most this many newly blocked partitions are logged individually.
constexpr size_t kBlockedLoggedMax = 20;
// The interval between planning passes when only disk usage has changed.
constexpr Duration kDiskReplanInterval = std::chrono::seconds(5);
// Nodes report sizes to a new leader at once, and again within this time if the report is lost.
constexpr Duration kSizesAwaited = std::chrono::seconds(12);
// Sizes outlive leadership by this long: nodes that miss a brief leader change do not resend them.
constexpr Duration kSizesKept = std::chrono::seconds(30);

// Clears the fields that change with every heartbeat.
NodeObservations WithoutDiskUsage(NodeObservations observed) {
  for (auto& [node, seen] : observed) {
    seen.disk = {.failed = seen.disk.failed, .state = seen.disk.state};
    seen.sizes = nullptr;
    seen.arrived.clear();
  }
  return observed;
}

// Returns whether local replicas not listed as damaged are healthy. After a store failure they are
// not: they leave their groups until the next start, although the node still sends heartbeats.
bool OthersAreSound(const ReplicaHost& host) {
  return host.AllStarted() && host.StoreHealth().ok();
}

}  // namespace

void PlacementController::OnSettled(GroupId group, uint64_t placement_epoch,
                                    const std::vector<ReplicaId>& voters) {
  internal::v1::MembershipSettled settled;
  settled.set_group_id(group.value());
  settled.set_placement_epoch(placement_epoch);
  for (const ReplicaId voter : voters) {
    settled.add_voters(voter.value());
  }
  control_->Post([this, settled = std::move(settled)] {
    if (stopped_) {
      return;
    }
    if (parts_.meta->IsLedHere()) {
      FinishMove(settled);
    } else {
      internal::v1::Envelope envelope;
      *envelope.mutable_membership_settled() = settled;
      parts_.meta->SendToLeader(std::move(envelope));
    }
  });
}

void PlacementController::FinishMove(const internal::v1::MembershipSettled& settled) {
  const auto view = parts_.view->Get();
  if (view == nullptr || !parts_.meta->IsLedHere()) {
    return;  // the sender retries until it reaches the leader
  }
  const auto placement = PlacementOf(view->state(), settled.group_id());
  if (!placement || placement->coming_size() == 0 || !parts_.view->CheckUpgraded(*view).ok() ||
      finishing_.size() >= kFinishingMax || !finishing_.insert(settled.group_id()).second) {
    return;
  }
  if (const auto report = LatestReport(); report != nullptr) {
    sizes_.RecordArrival(*placement,
                         NodeConditions(view->state(), report->observed).BytesOf(*placement),
                         clock_->Now());
  }
  timers_.RecordDepartures(*placement, clock_->Now());
  internal::v1::ClusterCommand command;
  command.mutable_finish_move()->set_group_id(settled.group_id());
  command.mutable_finish_move()->set_placement_epoch(settled.placement_epoch());
  *command.mutable_finish_move()->mutable_voters() = settled.voters();
  parts_.meta->Propose(std::move(command), clock_->Now() + kMoveProposalTimeout,
                       [this, group = settled.group_id()](const absl::Status& status) {
                         LogInfo("membership/move_finished",
                                 {{"group", group}, {"status", status.ToString()}});
                         control_->Post([this, group] { finishing_.erase(group); });
                       });
}

std::set<uint64_t> PlacementController::FilledReadReplicas() const {
  std::set<uint64_t> filled;
  const auto view = parts_.view->Get();
  const auto has_any = [](const kv::v1::Keyspace& keyspace) {
    return std::ranges::any_of(keyspace.partitions(),
                               &kv::v1::PartitionPlacement::read_replicas_size);
  };
  if (view == nullptr || std::ranges::none_of(view->state().keyspaces(), has_any)) {
    return filled;
  }
  for (const ReplicaStats& replica : parts_.host->Stats().replicas) {
    const auto* const placement = view->group(replica.group.value()).placement;
    const kv::v1::ReplicaRef* const own =
        placement == nullptr ? nullptr : ReplicaOn(view->self(), placement->read_replicas());
    if (own != nullptr && replica.applied_index != 0) {
      filled.insert(own->incarnation());
    }
  }
  return filled;
}

void PlacementController::ReportDamage() {
  internal::v1::Envelope envelope;
  internal::v1::DamageReport& report = *envelope.mutable_damage_report();
  // Read this before the list, so that a replica found damaged in between is not reported healthy.
  report.set_complete(OthersAreSound(*parts_.host));
  for (const auto& [replica, silent] : parts_.host->Damaged()) {
    report.add_incarnations(replica.value());
    if (silent) {
      report.add_silent(replica.value());
    }
  }
  if (parts_.gauge != nullptr) {
    const std::set<uint64_t>& replicas = parts_.gauge->without_room();
    report.mutable_without_room()->Assign(replicas.begin(), replicas.end());
  }
  const std::set<uint64_t> filled = FilledReadReplicas();
  report.mutable_filled_read_replicas()->Assign(filled.begin(), filled.end());
  const NodeId leader = parts_.meta->leader();
  const auto sizes = parts_.gauge == nullptr ? nullptr : parts_.gauge->sizes();
  if (sizes != nullptr && (sizes != sizes_sent_ || leader != sizes_sent_to_)) {
    *report.mutable_sizes() = EncodeReplicaSizes(*sizes);
    sizes_sent_ = sizes;
    sizes_sent_to_ = leader;
  }
  parts_.meta->SendToLeader(std::move(envelope));
}

void PlacementController::OnDamageReport(const internal::v1::Envelope& envelope) {
  const auto& report = envelope.damage_report();
  if (envelope.from_node() != 0) {
    damage_[NodeId(envelope.from_node())] = {
        .incarnations = {report.incarnations().begin(), report.incarnations().end()},
        .silent = {report.silent().begin(), report.silent().end()},
        .without_room = {report.without_room().begin(), report.without_room().end()},
        .filled = {report.filled_read_replicas().begin(), report.filled_read_replicas().end()},
        .complete = report.complete(),
        .boot = envelope.boot(),
        .heard = clock_->Now()};
    if (report.has_sizes()) {
      sizes_.OnReport(NodeId(envelope.from_node()), report.sizes());
    }
  }
}

void PlacementController::OnHeartbeat(const internal::v1::Envelope& envelope) {
  const auto damage = damage_.find(NodeId(envelope.from_node()));
  if (damage != damage_.end() && damage->second.boot != envelope.boot()) {
    damage_.erase(damage);
  }
}

NodeObservations PlacementController::Observe(const ClusterView& view) {
  const MonotonicTime now = clock_->Now();
  NodeObservations observed;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node_id(record.node().node_id());
    const auto heard = parts_.liveness->Of(node_id);
    const MonotonicTime last = heard ? heard->last_heard : started_;
    const bool self = node_id == view.self();
    const bool removed = record.node().removed();
    observed[node_id] = {.alive = !removed && (self || parts_.liveness->IsAlive(node_id)),
                         .gone = removed || (!self && now - last > timing_.gone_after),
                         .disk = parts_.liveness->DiskOf(node_id)};
    if (const auto damage = damage_.find(node_id);
        damage != damage_.end() && now - damage->second.heard <= timing_.dead_after) {
      observed[node_id].damaged = damage->second.incarnations;
      observed[node_id].silent = damage->second.silent;
      observed[node_id].without_room = damage->second.without_room;
      observed[node_id].filled = damage->second.filled;
      observed[node_id].reported =
          damage->second.complete && now - damage->second.heard <= 2 * timing_.heartbeat_interval;
    }
  }
  observed[view.self()].reported = OthersAreSound(*parts_.host);
  observed[view.self()].filled = FilledReadReplicas();
  for (const auto& [replica, silent] : parts_.host->Damaged()) {
    observed[view.self()].damaged.insert(replica.value());
    if (silent) {
      observed[view.self()].silent.insert(replica.value());
    }
  }
  sizes_.AddTo(now, &observed);
  timers_.AddTo(view.state(), now, &observed);
  if (parts_.gauge != nullptr) {
    observed[view.self()].sizes = parts_.gauge->sizes();
    observed[view.self()].without_room = parts_.gauge->without_room();
  }
  return observed;
}

// A new leader knows disk usage but no replica sizes yet, and would treat every replica as empty.
// A node whose store has failed may never report any.
bool PlacementController::AwaitsSizes(const ClusterView& view,
                                      const NodeObservations& observed) const {
  return clock_->Now() - *led_since_ < kSizesAwaited && !view.state().keyspaces().empty() &&
         std::any_of(
             observed.begin(), observed.end(),
             [](const auto& each) {
               const NodeObservation& seen = each.second;
               return seen.alive && !seen.disk.failed && seen.disk.total_bytes > 0 &&
                      seen.sizes == nullptr;
             });
}

// Less free space never enables a move. More does only if space was short, and that is not urgent.
bool PlacementController::CanSkipPass(const ClusterView* view,
                                      const NodeObservations& observed) const {
  if (!nothing_to_do_ || view != last_pass_.view.get()) {
    return false;
  }
  return last_pass_.disks_are_tight && clock_->Now() - last_pass_.at >= kDiskReplanInterval
             ? observed == last_pass_.observed
             : WithoutDiskUsage(observed) == WithoutDiskUsage(last_pass_.observed);
}

void PlacementController::MarkBlocked(std::vector<BlockedPartition> blocked) {
  blocked_.Set(static_cast<int64_t>(blocked.size()));
  if (blocked == *last_pass_.blocked) {
    return;
  }
  std::set<std::pair<std::string_view, uint32_t>> known;
  for (const BlockedPartition& before : *last_pass_.blocked) {
    known.emplace(before.keyspace, before.partition);
  }
  size_t logged = 0;
  for (const BlockedPartition& now : blocked) {
    if (logged < kBlockedLoggedMax && known.emplace(now.keyspace, now.partition).second) {
      LogWarning("reconciler/held_up",
                 {{"keyspace", now.keyspace}, {"partition", now.partition}, {"why", now.why}});
      ++logged;
    }
  }
  LogInfo("reconciler/waits", {{"partitions", blocked.size()}});
  last_pass_.blocked = std::make_shared<const std::vector<BlockedPartition>>(std::move(blocked));
}

void PlacementController::Reconcile() {
  auto view = parts_.view->Get();
  if (view == nullptr || !parts_.meta->IsLedHere()) {
    // Only the meta leader reports these.
    last_pass_ = {};
    blocked_.Set(0);
    Publish(nullptr);
    led_since_.reset();
    timers_ = {};
    if (led_until_ && clock_->Now() - *led_until_ > kSizesKept) {
      led_until_.reset();
      sizes_ = {};
    }
    return;
  }
  led_since_ = led_since_.value_or(clock_->Now());
  led_until_ = clock_->Now();
  NodeObservations observed = Observe(*view);
  if (steps_pending_ == 0 && !AwaitsSizes(*view, observed) && !CanSkipPass(view.get(), observed)) {
    RunPass(view, observed);
  }
  if (last_pass_.view == nullptr) {
    return;  // without a plan, we do not know what is blocked
  }
  Publish(std::make_shared<const ReconcileReport>(
      ReconcileReport{.view = std::move(view),
                      .observed = std::move(observed),
                      .blocked = last_pass_.blocked,
                      .passes = last_pass_.number,
                      .awaits_upgrade = last_pass_.awaits_upgrade}));
}

void PlacementController::Publish(std::shared_ptr<const ReconcileReport> report) {
  const MutexLock lock(&mutex_);
  newest_.swap(report);  // the one before is destroyed outside of the lock
}

void PlacementController::RunPass(std::shared_ptr<const ClusterView> view,
                                  const NodeObservations& observed) {
  ReconcilePlan plan = PlanReconciliation(view->state(), observed);
  MarkBlocked(std::move(plan.blocked));
  last_pass_.view = std::move(view);
  last_pass_.observed = observed;
  last_pass_.at = clock_->Now();
  last_pass_.disks_are_tight = plan.disks_are_tight;
  last_pass_.awaits_upgrade = !parts_.view->CheckUpgraded(*last_pass_.view).ok();
  ++last_pass_.number;
  passes_.Add(1);
  if (last_pass_.awaits_upgrade) {
    plan.steps.clear();  // they would be refused
  }
  nothing_to_do_ = plan.steps.empty();
  for (internal::v1::ClusterCommand& step : plan.steps) {
    ++steps_pending_;
    const std::string what = step.ShortDebugString();
    parts_.meta->Propose(std::move(step), clock_->Now() + kMoveProposalTimeout,
                         [this, what](const absl::Status& status) {
                           LogInfo("reconciler/step",
                                   {{"what", what}, {"status", status.ToString()}});
                           control_->Post([this] { --steps_pending_; });
                         });
  }
}

}  // namespace quorate
