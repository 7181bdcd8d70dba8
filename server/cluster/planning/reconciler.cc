#include "server/cluster/planning/reconciler.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "server/cluster/planning/balancing.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/meta_step.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/planning/read_replicas.h"
#include "server/cluster/planning/rebuilds.h"
#include "server/cluster/planning/rebuilds_for_space.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/planning/step_list.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

std::vector<ReplicaRef> AllOnlyIn(const Replicas& a, const Replicas& b) {
  std::vector<ReplicaRef> only;
  for (const ReplicaRef& replica : a) {
    if (std::none_of(b.begin(), b.end(), [&replica](const ReplicaRef& other) {
          return other.incarnation() == replica.incarnation();
        })) {
      only.push_back(replica);
    }
  }
  return only;
}

// Rates the least healthy replica from 0 (unavailable) to 3 (fit). An empty list rates 3.
int WorstOf(const std::vector<ReplicaRef>& replicas, const NodeConditions& nodes) {
  int worst = 3;
  for (const ReplicaRef& replica : replicas) {
    const int there = !nodes.ObservationOf(replica).IsAvailable() ? 0
                      : !nodes.Votes(replica)                     ? 1
                      : !nodes.IsFit(replica)                     ? 2
                                                                  : 3;
    worst = std::min(worst, there);
  }
  return worst;
}

// A cancelled move is itself a move, so both sides are compared to avoid cancelling back and forth.
// `keyspace` is null for the meta group.
bool ShouldCancel(const Keyspace* keyspace, const PartitionPlacement& move,
                  const NodeConditions& nodes, const DiskCapacities& disks) {
  const std::vector<ReplicaRef> coming = AllOnlyIn(move.coming(), move.replicas());
  const std::vector<ReplicaRef> leaving = AllOnlyIn(move.replicas(), move.coming());
  const auto lost = [&](const ReplicaRef& replica) {
    return nodes.ObservationOf(replica).IsLost() || nodes.IsDamaged(replica);
  };
  const auto fit = [&](const ReplicaRef& replica) { return nodes.IsFit(replica); };
  const auto drained = [&](const ReplicaRef& replica) { return nodes.IsDrained(replica); };
  if (Rebuilt(move) != nullptr) {
    return false;
  }
  const auto gone = [&](const ReplicaRef& replica) {
    return nodes.ObservationOf(replica).IsLost();
  };
  const auto has_no_majority = [&gone](const Replicas& replicas) {
    return 2 * std::count_if(replicas.begin(), replicas.end(), gone) >= replicas.size();
  };
  // The move only removes replicas, and would leave the group without a majority.
  if (coming.empty() && has_no_majority(move.coming())) {
    return !has_no_majority(move.replicas());
  }
  // The move only adds replicas, and cancelling it would leave the group without a majority.
  if (leaving.empty() && has_no_majority(move.replicas())) {
    return false;
  }
  // Cancelling would also delete finished copies, which may be the only ones besides a recovered
  // partition's survivor. So cancel only if another move could then begin.
  if (leaving.empty() && keyspace != nullptr &&
      static_cast<uint32_t>(move.replicas_size()) < keyspace->policy().replicas()) {
    std::set<NodeId> free = nodes.FreeFor(keyspace->policy(), move.replicas());
    // Incoming replicas already have their space reserved.
    std::erase_if(free, [&](NodeId node) {
      return disks.FitOn(node, move.group_id()) == DiskFit::kNone &&
             ReplicaOn(node, move.coming()) == nullptr;
    });
    const size_t places = std::min(coming.size(), free.size());
    if (AddedAtOnce(static_cast<size_t>(move.replicas_size()), places,
                    keyspace->policy().replicas()) == 0) {
      return false;
    }
  }
  if (std::any_of(coming.begin(), coming.end(), lost) &&
      WorstOf(leaving, nodes) > WorstOf(coming, nodes)) {
    return true;
  }
  return std::all_of(leaving.begin(), leaving.end(), fit) &&
         std::any_of(coming.begin(), coming.end(), drained) &&
         std::none_of(leaving.begin(), leaving.end(), drained);
}

// Builds the plan of one pass.
class ReconcilePass {
 public:
  // The arguments must outlive this object.
  ReconcilePass(const ClusterState& state, const NodeObservations& observed,
                const DiskCapacities& disks)
      : state_(state),
        observed_(observed),
        nodes_(state, observed),
        disks_(disks),
        meta_(*PlacementOf(state, kMetaGroup.value())),
        meta_step_(MetaStep(state, observed, disks_)),
        needs_(NeedsOf(nodes_, disks_)),
        replacements_(ReplacementsFor(nodes_, needs_)),
        read_replica_steps_(ReadReplicaStepsFor(nodes_, needs_, replacements_)) {
    for (const Replacement& replacement : replacements_) {
      if (replacement.rank == 2 && replacement.begin) {
        exchanges_[replacement.placement->group_id()] = &replacement;
      }
    }
  }

  ReconcilePlan Take() {
    ForEach([this](const Keyspace* keyspace, const PartitionPlacement& placement) {
      if (placement.coming_size() > 0) {
        AddOpen(keyspace, placement);
      }
      for (const ReplicaRef& replica : placement.read_replicas()) {
        // Without a majority of the voters, nobody fills it.
        if (!nodes_.IsFilled(replica) && nodes_.HasMajority(placement, &NodeConditions::Votes)) {
          steps_.CountFilling(NodeId(replica.node_id()));
        }
      }
    });
    AddRebuilds();
    AddMetaStep();
    const bool balances = WhyNotBalancing(state_, observed_, replacements_).empty();
    AddReplacements();
    AddReadReplicas();
    if (balances) {
      AddBalancing();
    }
    AddRebuildsForSpace();
    ReconcilePlan plan;
    for (auto& [group, blocked] : blocked_) {
      if (!steps_.Touches(group)) {
        plan.blocked.push_back(std::move(blocked));
      }
    }
    plan.steps = steps_.Take();
    return plan;
  }

 private:
  // The meta group first, with null for its keyspace.
  template <class Call>
  void ForEach(const Call& call) const {
    call(nullptr, meta_);
    for (const Keyspace& keyspace : state_.keyspaces()) {
      for (const PartitionPlacement& placement : keyspace.partitions()) {
        call(&keyspace, placement);
      }
    }
  }

  void MarkBlocked(const Keyspace* keyspace, const PartitionPlacement& placement, std::string why) {
    if (!why.empty()) {
      blocked_.try_emplace(placement.group_id(),
                           BlockedPartition{.keyspace = keyspace == nullptr ? "" : keyspace->name(),
                                            .partition = placement.partition(),
                                            .why = std::move(why)});
    }
  }

  void AddOpen(const Keyspace* keyspace, const PartitionPlacement& move) {
    if (ShouldCancel(keyspace, move, nodes_, disks_)) {
      steps_.Cancel(move);
    }
    std::string why = WhyMoveCannotEnd(keyspace, move, nodes_);
    if (why.empty()) {
      steps_.CountOpen(move);
    }
    MarkBlocked(keyspace, move, std::move(why));
  }

  // The damaged replica is about to leave for a better zone: it is not copied twice.
  [[nodiscard]] bool IsLeavingNow(const internal::v1::BeginMove& rebuild) const {
    const auto exchange = exchanges_.find(rebuild.group_id());
    return exchange != exchanges_.end() &&
           exchange->second->begin->leaving(0) == rebuild.leaving(0) &&
           steps_.IsBelowMoveLimit(exchange->second->nodes);
  }

  void AddRebuilds() {
    const bool any = std::any_of(observed_.begin(), observed_.end(),
                                 [](const auto& seen) { return !seen.second.damaged.empty(); });
    if (!any) {
      return;
    }
    ForEach([this](const Keyspace* keyspace, const PartitionPlacement& placement) {
      // A move of the meta group that is due is planned on the same placement.
      if (keyspace == nullptr && meta_step_) {
        return;
      }
      Rebuild rebuild = RebuildOf(keyspace, placement, nodes_, disks_);
      if (rebuild.begin) {
        const NodeId node(rebuild.begin->to_nodes(0));
        if (!nodes_.ObservationOf(node).silent.contains(rebuild.begin->leaving(0)) &&
            IsLeavingNow(*rebuild.begin)) {
          return;
        }
        steps_.BeginWithinLimits(*std::move(rebuild.begin), {node});
      }
      MarkBlocked(keyspace, placement, std::move(rebuild.why_not));
    });
  }

  // These ignore the nodes' limits, since the moves that are open may wait for the space.
  void AddRebuildsForSpace() {
    for (const auto& [node, seen] : observed_) {
      for (auto& [keyspace, placement, rebuild] : RebuildsForSpace(state_, nodes_, node)) {
        if (rebuild.begin) {
          steps_.BeginAtOnce(*std::move(rebuild.begin));
        }
        MarkBlocked(keyspace, *placement, std::move(rebuild.why_not));
      }
    }
  }

  void AddMetaStep() {
    if (meta_step_) {
      steps_.BeginAtOnce(*std::move(meta_step_));
      return;
    }
    for (const ReplicaRef& voter : meta_.replicas()) {
      if (meta_.coming().empty() && nodes_.IsDrained(voter)) {
        MarkBlocked(nullptr, meta_,
                    fmt::format("a voter of the cluster state must leave node {}, and no other "
                                "node is available to replace it: start one",
                                voter.node_id()));
      }
    }
  }

  void AddReplacements() {
    for (Replacement& replacement : replacements_) {
      if (replacement.begin) {
        steps_.BeginWithinLimits(*std::move(replacement.begin), replacement.nodes);
      }
      MarkBlocked(replacement.keyspace, *replacement.placement, std::move(replacement.why_not));
    }
  }

  void AddReadReplicas() {
    for (ReadReplicaStep& step : read_replica_steps_) {
      if (step.change) {
        steps_.ChangeReadReplica(*std::move(step.change));
      }
      MarkBlocked(step.keyspace, *step.placement, std::move(step.why_not));
    }
  }

  void AddBalancing() {
    std::map<uint64_t, const Keyspace*> keyspaces;
    for (const Keyspace& keyspace : state_.keyspaces()) {
      keyspaces[keyspace.keyspace_id()] = &keyspace;
    }
    const auto placement_of = [&keyspaces](const ReplicaMove& move) -> const PartitionPlacement& {
      return keyspaces.at(move.keyspace_id)->partitions(static_cast<int>(move.partition));
    };
    const BalancePlan plan = BalancePlanFor(state_, observed_, disks_);
    for (const ReplicaMove& move : plan.ready) {
      const PartitionPlacement& placement = placement_of(move);
      if (!steps_.IsBelowMoveLimit({move.from, move.to}, kBalanceMovesPerNodeMax) ||
          HoldsReplica(move.to, placement)) {
        continue;
      }
      if (move.of_read_replica) {
        if (auto change = AddReadReplica(placement, move.from, move.to, nodes_)) {
          steps_.ChangeReadReplica(*std::move(change), kBalanceMovesPerNodeMax);
        }
        continue;
      }
      internal::v1::BeginMove begin;
      begin.set_group_id(placement.group_id());
      begin.set_placement_epoch(placement.epoch());
      begin.add_leaving(ReplicaOn(move.from, placement.replicas())->incarnation());
      begin.add_to_nodes(move.to.value());
      steps_.BeginWithinLimits(std::move(begin), {move.from, move.to});
    }
    for (const ReplicaMove& change : plan.leaders) {
      steps_.PreferLeader(placement_of(change), change.to);
    }
  }

  const ClusterState& state_;
  const NodeObservations& observed_;
  const NodeConditions nodes_;
  const DiskCapacities& disks_;
  const PartitionPlacement meta_;
  std::optional<internal::v1::BeginMove> meta_step_;
  const ClusterNeeds needs_;
  std::vector<Replacement> replacements_;
  std::vector<ReadReplicaStep> read_replica_steps_;
  // The moves that would improve a group's zone spread now.
  std::map<uint64_t /*group*/, const Replacement*> exchanges_;
  StepList steps_{disks_};
  std::map<uint64_t /*group*/, BlockedPartition> blocked_;
};

}  // namespace

ReconcilePlan PlanReconciliation(const ClusterState& state, const NodeObservations& observed) {
  const DiskCapacities disks(state, observed);
  ReconcilePlan plan = ReconcilePass(state, observed, disks).Take();
  if (plan.steps.empty() && disks.IsTight()) {
    const DiskCapacities boundless(state, {});
    plan.disks_are_tight =
        std::ranges::any_of(observed, [](const auto& each) { return each.second.sheds; }) ||
        !ReconcilePass(state, observed, boundless).Take().steps.empty();
  }
  plan.disks_are_tight =
      plan.disks_are_tight ||
      (plan.steps.empty() && std::ranges::any_of(observed, [](const auto& each) {
         return !each.second.without_room.empty() || each.second.IsShortOfSpace();
       }));
  return plan;
}

}  // namespace quorate
