#include "server/admin/explain_partition.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "fmt/format.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/placement/load_counter.h"
#include "server/placement/node_list.h"
#include "server/placement/zone_tree.h"
#include "server/placement/zone_use.h"

namespace quorate {
namespace {

// Returns the planner's candidates.
std::vector<PlacementNode> UndrainedNodes(const internal::v1::ClusterState& state) {
  std::vector<PlacementNode> nodes;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (const kv::v1::Node& node = record.node(); !node.drained()) {
      nodes.push_back(
          {.node_id = NodeId(node.node_id()), .zone = node.zone(), .weight = node.weight()});
    }
  }
  return nodes;
}

Replacement FindReplacement(const std::vector<Replacement>& replacements,
                            const kv::v1::PartitionPlacement& placement) {
  for (const Replacement& replacement : replacements) {
    if (replacement.placement->group_id() == placement.group_id()) {
      return replacement;
    }
  }
  return {};
}

std::string OriginOf(const kv::v1::ReplicaRef& replica) {
  if (replica.recovered_from() != 0) {
    return "the partition was recovered from this replica alone (kvctl partition recover)";
  }
  return replica.joined() ? "it came by a move or was rebuilt, by hand or by the planner"
                          : "the planner chose it when the keyspace was created";
}

class Explainer {
 public:
  Explainer(const internal::v1::ClusterState& state, const NodeObservations& observed,
            const std::vector<Replacement>& replacements, const GroupPlace& place)
      : state_(state),
        keyspace_(*place.keyspace),
        placement_(*place.placement),
        conditions_(state, observed),
        capacities_(state, observed),
        nodes_(UndrainedNodes(state)),
        tree_(nodes_.nodes()),
        next_(FindReplacement(replacements, placement_)),
        owners_(TargetOwners(next_.begin ? AsBegun(&keyspace_, placement_, *next_.begin)
                                         : placement_)) {
    CountLoads();
  }

  kv::v1::ExplainPartitionResponse Explain(const std::string& blocked) const {
    kv::v1::ExplainPartitionResponse response;
    *response.mutable_placement() = placement_;
    for (const bool with_one : {true, false}) {
      for (const internal::v1::NodeRecord& record : state_.nodes()) {
        const kv::v1::Node& node = record.node();
        const NodeId id(node.node_id());
        const bool has = HoldsReplica(id, placement_);
        if (has == with_one && (has || !node.removed())) {
          Add(node, response.add_nodes());
        }
      }
    }
    response.set_outlook(OutlookWith(blocked));
    return response;
  }

 private:
  void CountLoads() {
    const std::vector<PlacedKeyspace> parts = AsPlaced(keyspace_, conditions_, capacities_);
    if (nodes_.size() > 0) {
      held_ = LoadCounter(nodes_).Of(SortedById(parts));
    }
  }

  [[nodiscard]] bool WillOwn(NodeId node) const { return std::ranges::contains(owners_, node); }

  void Add(const kv::v1::Node& node, kv::v1::NodeExplanation* explanation) const {
    const NodeId id(node.node_id());
    const kv::v1::ReplicaRef* const now = ReplicaOn(id, placement_.replicas());
    const kv::v1::ReplicaRef* const then =
        placement_.coming().empty() ? now : ReplicaOn(id, placement_.coming());
    explanation->set_node_id(node.node_id());
    explanation->set_zone(node.zone());
    if (const kv::v1::ReplicaRef* const reads = ReplicaOn(id, placement_.read_replicas())) {
      explanation->set_role("reads");
      explanation->set_why(
          std::string("it is a read replica") +
          (conditions_.IsFilled(*reads) ? "" : ", and is not known to have its data") +
          ConditionText(*reads));
    } else if (now == nullptr && then == nullptr) {
      explanation->set_role("none");
      explanation->set_why(WhyNone(node));
    } else if (then == nullptr) {
      explanation->set_role("leaves");
      explanation->set_why(WasCancelled(placement_)
                               ? "the move that brought it was cancelled" + ConditionText(*now)
                               : OriginOf(*now) + "; an open move takes it away" +
                                     ConditionText(*now));
    } else if (now == nullptr) {
      explanation->set_role("comes");
      explanation->set_why((WasCancelled(placement_) ? "the move that took it away was cancelled"
                                                     : "an open move brings it") +
                           ConditionText(*then) + ZoneNeighbours(id));
    } else {
      explanation->set_role("holds");
      explanation->set_why(OriginOf(*now) + ConditionText(*now) + PlanText(*now, *then) +
                           ZoneNeighbours(id));
    }
  }

  [[nodiscard]] std::string ConditionText(const kv::v1::ReplicaRef& replica) const {
    if (conditions_.IsRemoved(replica)) {
      return "; the node was removed";
    }
    return fmt::format(
        "{}{}{}{}",
        conditions_.ObservationOf(replica).replaced ? "; the node is being replaced"
        : conditions_.IsDrained(replica)            ? "; the node is drained"
                                                    : "",
        conditions_.ObservationOf(replica).alive ? "" : "; the node does not answer",
        conditions_.ObservationOf(replica).disk.failed ? "; the node's store has failed" : "",
        conditions_.IsDamaged(replica) ? "; it is damaged" : "");
  }

  [[nodiscard]] std::string PlanText(const kv::v1::ReplicaRef& now,
                                     const kv::v1::ReplicaRef& then) const {
    if (now.incarnation() != then.incarnation()) {
      return "; it is being rebuilt";
    }
    if (conditions_.IsDrained(now)) {
      return "; it is to leave";
    }
    if (!WillOwn(NodeId(now.node_id()))) {
      return next_.begin && next_.begin->to_nodes().empty()
                 ? "; it is surplus, and is to be dropped"
             : next_.rank < 2 ? "; it is to leave for another region"
                              : "; it is to leave, for a better spread over zones";
    }
    if (conditions_.ObservationOf(now).alive) {
      return "";
    }
    return state_.settings().replace_after_ms() == 0
               ? "; silence alone moves no replica"
               : "; it leaves if the node stays silent for --replace-after";
  }

  // Says who shares the node's zone. It is empty if the cluster has only one zone.
  [[nodiscard]] std::string ZoneNeighbours(NodeId node) const {
    const auto index = nodes_.IndexOf(node);
    const auto elsewhere = [&](const PlacementNode& other) {
      return other.zone != nodes_.nodes()[*index].zone;
    };
    if (!index || std::none_of(nodes_.nodes().begin(), nodes_.nodes().end(), elsewhere)) {
      return "";
    }
    std::vector<NodeId> others;
    for (const NodeId owner : TargetOwners(placement_)) {
      const auto at = nodes_.IndexOf(owner);
      if (at && owner != node && !elsewhere(nodes_.nodes()[*at])) {
        others.push_back(owner);
      }
    }
    return others.empty() ? "; the only one in its zone"
                          : fmt::format("; it shares its zone with {}", NamesOf(others));
  }

  [[nodiscard]] std::string WhyNone(const kv::v1::Node& node) const {
    const NodeId id(node.node_id());
    const NodeObservation& observation = conditions_.ObservationOf(id);
    if (node.drained()) {
      return "it is drained, and gets no replicas";
    }
    if (WillOwn(id)) {
      return "the planner has chosen it for the next move";
    }
    if (!conditions_.IsInRegions(id, keyspace_.policy())) {
      return ReplicasIn(keyspace_.policy().read_replicas(), conditions_.RegionOf(id)) == 0
                 ? "it is outside the keyspace's regions"
                 : "its region has only read replicas, and this partition's are on other nodes";
    }
    if (observation.gone) {
      return "it has been silent for long, and gets no replicas until it is back";
    }
    if (observation.disk.failed) {
      return "its store has failed, and it gets no replicas until it is started again";
    }
    if (const DiskFit fit = capacities_.FitOn(id, placement_.group_id());
        fit != DiskFit::kHasSpace) {
      return fmt::format("disk: it would be more than {} % full with this replica{}",
                         kDiskPercentMax,
                         fit == DiskFit::kNone ? "" : ", so it is a last resort only");
    }
    const NodeIndex index = *nodes_.IndexOf(id);
    return fmt::format("{}{}; it has {} replicas of the keyspace, its bounds are {} to {}",
                       observation.alive ? "" : "it does not answer; ", ZoneSpreadText(index),
                       held_.replicas[index], held_.bounds[index].least, held_.bounds[index].most);
  }

  // Says how the zone spread would change if the candidate replaced each owner.
  [[nodiscard]] std::string ZoneSpreadText(NodeIndex candidate) const {
    ZoneUse use(tree_);
    std::vector<NodeIndex> staying;
    for (const NodeId owner : owners_) {
      if (const auto index = nodes_.IndexOf(owner)) {
        staying.push_back(*index);
        use.Add(*index);
      }
    }
    if (staying.size() < keyspace_.policy().replicas()) {
      return "the partition needs another replica, and no move to this node is planned now";
    }
    std::vector<NodeId> worse;
    std::vector<NodeId> equal;
    for (const NodeIndex owner : staying) {
      if (!keyspace_.policy().regions().empty() &&
          !nodes_.nodes()[owner].IsIn(conditions_.RegionOf(nodes_.IdOf(candidate)))) {
        continue;
      }
      use.Remove(owner);
      const auto order = use.Compare(candidate, owner);
      if (order <= 0) {
        (order < 0 ? worse : equal).push_back(nodes_.IdOf(owner));
      }
      use.Add(owner);
    }
    if (!worse.empty()) {
      return fmt::format(
          "it would spread over zones better than {}, but no such move can begin now",
          NamesOf(worse));
    }
    if (equal.empty()) {
      return "it would spread over zones worse than any current replica";
    }
    return fmt::format("it would spread over zones as well as {}, and {}", NamesOf(equal),
                       !state_.settings().balance() ? "no replica moves for load alone"
                       : placement_.pinned()
                           ? "the partition is pinned"
                           : "replicas move only if a node is outside its bounds");
  }

  [[nodiscard]] std::string OutlookWith(const std::string& blocked) const {
    if (!placement_.coming().empty()) {
      const std::string why = WhyMoveCannotEnd(&keyspace_, placement_, conditions_);
      return why.empty() ? "a move is under way" : "its open move cannot end: " + why;
    }
    if (next_.begin) {
      std::vector<NodeId> to;
      for (const uint64_t node : next_.begin->to_nodes()) {
        to.emplace_back(node);
      }
      return to.empty() ? "it drops its surplus replicas when it is its turn"
                        : fmt::format("a move to {} begins when it is its turn", NamesOf(to));
    }
    if (const std::string& why = next_.why_not.empty() ? blocked : next_.why_not; !why.empty()) {
      return "it is held up: " + why;
    }
    const auto& replicas = placement_.replicas();
    if (std::any_of(replicas.begin(), replicas.end(), [this](const kv::v1::ReplicaRef& replica) {
          return conditions_.IsDamaged(replica);
        })) {
      return "a damaged replica is to be rebuilt";
    }
    return placement_.pinned() ? "no move is planned; it is pinned (kvctl partition unpin)"
           : state_.settings().balance() ? "no move is planned, unless balancing chooses it"
                                         : "no move is planned";
  }

  const internal::v1::ClusterState& state_;
  const kv::v1::Keyspace& keyspace_;
  const kv::v1::PartitionPlacement& placement_;
  const NodeConditions conditions_;
  const DiskCapacities capacities_;
  const NodeList nodes_;
  const ZoneTree tree_;
  const Replacement next_;
  // The owners after the current move and the next one have finished.
  const PartitionOwners owners_;
  HeldReplicas held_;  // of the keyspace, indexed like `nodes_`
};

}  // namespace

kv::v1::ExplainPartitionResponse ExplainPlacement(const internal::v1::ClusterState& state,
                                                  const NodeObservations& observed,
                                                  const std::vector<Replacement>& replacements,
                                                  const std::vector<BlockedPartition>& blocked,
                                                  const GroupPlace& place) {
  const auto found =
      std::find_if(blocked.begin(), blocked.end(), [&place](const BlockedPartition& each) {
        return each.partition == place.placement->partition() &&
               each.keyspace == place.keyspace->name();
      });
  return Explainer(state, observed, replacements, place)
      .Explain(found == blocked.end() ? "" : found->why);
}

}  // namespace quorate
