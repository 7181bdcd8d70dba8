#include "server/maintenance/policy_changer.h"

#include <utility>
#include <vector>

#include "proto/feature_level.h"
#include "server/cluster/state/cluster_state_policy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/maintenance/hinted_handoff.h"
#include "server/maintenance/repair_scheduler.h"
#include "server/runtime/log.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

constexpr Duration kPolicyTick = std::chrono::milliseconds(250);
constexpr Duration kFenceTimeout = std::chrono::seconds(2);
constexpr Duration kProposalTimeout = std::chrono::seconds(2);

internal::v1::PolicyReport ReportOf(const kv::v1::Keyspace& keyspace) {
  internal::v1::PolicyReport report;
  report.set_keyspace_id(keyspace.keyspace_id());
  report.set_policy_epoch(keyspace.policy_epoch());
  return report;
}

const kv::v1::Keyspace* FindChangingKeyspace(const ClusterView& view, uint64_t keyspace_id) {
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (keyspace.keyspace_id() == keyspace_id && keyspace.has_change()) {
      return &keyspace;
    }
  }
  return nullptr;
}

// The current and coming owners on `node`, each with the placement epoch of its partition.
std::vector<std::pair<ReplicaId, uint64_t>> OwnersToFence(NodeId node,
                                                          const kv::v1::Keyspace& keyspace) {
  std::map<ReplicaId, uint64_t> owners;
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    for (const auto* replicas : {&placement.replicas(), &placement.coming()}) {
      for (const kv::v1::ReplicaRef& replica : *replicas) {
        if (NodeId(replica.node_id()) == node) {
          owners.emplace(ReplicaId(replica.incarnation()), placement.epoch());
        }
      }
    }
  }
  return {owners.begin(), owners.end()};
}

}  // namespace

void PolicyChanger::Start() {
  ticker_.Start(parts_.control, parts_.clock, kPolicyTick, [this] { Tick(); });
}

void PolicyChanger::Tick() {
  if (const auto view = parts_.view->Get(); view != nullptr) {
    TurnLeasesOff(*view);
    std::map<uint64_t, Step> before = std::exchange(steps_, {});
    for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
      if (!keyspace.has_change()) {
        continue;
      }
      const uint64_t id = keyspace.keyspace_id();
      if (auto old = before.extract(id);
          old && old.mapped().policy_epoch == keyspace.policy_epoch()) {
        steps_.insert(std::move(old));
      } else {
        steps_.emplace(id, Step{.policy_epoch = keyspace.policy_epoch(),
                                .scope = CoroutineScope(parts_.control)});
      }
      Step& step = steps_.at(id);
      if (!step.done && step.scope.empty() && IsReady(*view, keyspace)) {
        step.scope.Spawn(TryStep(view->self(), keyspace, &step));
      }
      if (step.done) {
        const internal::v1::PolicyReport report = ReportOf(keyspace);
        RecordReport(view->self(), report);
        internal::v1::Envelope envelope;
        *envelope.mutable_policy_report() = report;
        parts_.meta->SendToLeader(std::move(envelope));
      }
      Advance(*view, keyspace);
    }
    std::erase_if(reports_,
                  [this](const auto& reports) { return !steps_.contains(reports.first); });
  }
}

bool PolicyChanger::IsReady(const ClusterView& view, const kv::v1::Keyspace& keyspace) const {
  if (keyspace.change().catching_up()) {
    return !IsQuorum(keyspace) || parts_.repair->IsRepaired(keyspace);
  }
  return !IsQuorum(keyspace) || !IsSloppy(keyspace.change().from()) ||
         parts_.hints->HasNone(keyspace.keyspace_id(), view.epoch());
}

Coroutine<> PolicyChanger::TryStep(NodeId self, kv::v1::Keyspace keyspace, Step* step) {
  const auto sync_log = [&](auto done) { parts_.log->Sync(std::move(done)); };
  if (keyspace.change().catching_up()) {
    CO_TRY(Await(sync_log));
  } else if (IsQuorum(keyspace)) {
    // A fence is synced whatever the keyspace's durability.
    const auto owners = OwnersToFence(self, keyspace);
    CO_TRY(ForEachIndex(owners.size(), owners.size(),
                        [&](size_t i) { return Fence(owners[i].first, owners[i].second); }));
  } else {
    // The workers got the new specs before the view was published, and they answer in order. So a
    // replica that has answered uses the new policy.
    CO_TRY(Await<std::vector<kv::v1::ReplicaStatus>>(
        [&](auto done) { parts_.host->ListReplicas(/*checksum=*/false, std::move(done)); }));
    CO_TRY(Await(sync_log));
  }
  step->done = true;
  co_return absl::OkStatus();
}

Coroutine<> PolicyChanger::Fence(ReplicaId owner, uint64_t placement_epoch) {
  internal::v1::Command command;
  command.mutable_fence()->set_placement_epoch(placement_epoch);
  CO_TRY(Await<WriteAnswer>([&](auto done) {
    parts_.host->Write(GroupOfOwner(owner), std::move(command),
                       {.deadline = parts_.clock->Now() + kFenceTimeout}, std::move(done));
  }));
  co_return absl::OkStatus();
}

void PolicyChanger::OnEnvelope(internal::v1::Envelope envelope) {
  parts_.control->Post([this, envelope = std::move(envelope)] {
    RecordReport(NodeId(envelope.from_node()), envelope.policy_report());
  });
}

void PolicyChanger::RecordReport(NodeId from_node, const internal::v1::PolicyReport& report) {
  const auto step = steps_.find(report.keyspace_id());
  if (step == steps_.end() || step->second.policy_epoch != report.policy_epoch()) {
    return;  // the sender repeats its report while that step is current
  }
  Reports& reports = reports_[report.keyspace_id()];
  if (reports.policy_epoch != report.policy_epoch()) {
    reports = {.policy_epoch = report.policy_epoch()};
  }
  reports.nodes.insert(from_node);
}

std::set<NodeId> PolicyChanger::Waiting(const ClusterView& view,
                                        const kv::v1::Keyspace& keyspace) const {
  std::set<NodeId> waiting = NodesOfChange(view.state(), keyspace);
  const auto reports = reports_.find(keyspace.keyspace_id());
  if (reports != reports_.end() && reports->second.policy_epoch == keyspace.policy_epoch()) {
    std::erase_if(waiting,
                  [&reports](NodeId node) { return reports->second.nodes.contains(node); });
  }
  return waiting;
}

void PolicyChanger::Advance(const ClusterView& view, const kv::v1::Keyspace& keyspace) {
  if (proposing_ || !parts_.meta->IsLedHere() || !parts_.view->CheckUpgraded(view).ok() ||
      !Waiting(view, keyspace).empty()) {
    return;
  }
  proposing_ = true;
  internal::v1::ClusterCommand command;
  command.mutable_advance_alter()->set_keyspace_id(keyspace.keyspace_id());
  command.mutable_advance_alter()->set_policy_epoch(keyspace.policy_epoch());
  parts_.meta->Propose(
      std::move(command), parts_.clock->Now() + kProposalTimeout,
      [this, name = keyspace.name(), epoch = keyspace.policy_epoch()](const absl::Status& status) {
        LogInfo("policy/advanced",
                {{"keyspace", name}, {"policy_epoch", epoch}, {"status", status.ToString()}});
        parts_.control->Post([this] { proposing_ = false; });
      });
}

void PolicyChanger::TurnLeasesOff(const ClusterView& view) {
  if (proposing_ || !parts_.meta->IsLedHere() || view.feature_level() < kSafeDefaultsFrom) {
    return;
  }
  internal::v1::ClusterCommand command;
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (AwaitsLeaseOff(keyspace)) {
      command.mutable_turn_leases_off()->add_keyspace_ids(keyspace.keyspace_id());
    }
  }
  if (!command.has_turn_leases_off()) {
    return;
  }
  proposing_ = true;
  const int64_t count = command.turn_leases_off().keyspace_ids_size();
  parts_.meta->Propose(std::move(command), parts_.clock->Now() + kProposalTimeout,
                       [this, count](const absl::Status& status) {
                         LogInfo("policy/leases_turned_off",
                                 {{"keyspaces", count}, {"status", status.ToString()}});
                         parts_.control->Post([this] { proposing_ = false; });
                       });
}

void PolicyChanger::ListWaiting(uint64_t keyspace_id,
                                absl::AnyInvocable<void(std::set<NodeId>)> done) {
  parts_.control->Post([this, keyspace_id, done = std::move(done)]() mutable {
    const auto view = parts_.view->Get();
    const kv::v1::Keyspace* keyspace =
        view == nullptr ? nullptr : FindChangingKeyspace(*view, keyspace_id);
    done(keyspace == nullptr ? std::set<NodeId>() : Waiting(*view, *keyspace));
  });
}

}  // namespace quorate
