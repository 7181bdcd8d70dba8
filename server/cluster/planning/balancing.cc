#include "server/cluster/planning/balancing.h"

#include <algorithm>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

// Also adds the nodes that an open move takes a replica from to `emptying`.
void MarkFixedAndMoving(const kv::v1::Keyspace& keyspace, const NodeConditions& nodes,
                        PlacedKeyspace* placed, std::set<NodeId>* emptying) {
  const auto is_settled = [&nodes](const kv::v1::ReplicaRef& replica) {
    return nodes.IsFit(replica) && !nodes.IsDrained(replica);
  };
  const bool would_restart_copy = IsCopyTarget(keyspace) && IsQuorum(keyspace);
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    const uint32_t partition = placement.partition();
    const auto has_settled_read_replica = [&](NodeId node) {
      return is_settled(*ReplicaOn(node, placement.read_replicas()));
    };
    if (placement.pinned() || would_restart_copy ||
        placed->partitions[partition].size() != placed->replicas ||
        !std::ranges::all_of(placement.replicas(), is_settled) ||
        !std::ranges::all_of(placement.coming(), is_settled) ||
        (placed->of_read_replicas &&
         !std::ranges::all_of(placed->partitions[partition], has_settled_read_replica))) {
      placed->fixed.insert(partition);
    } else if (placed->of_read_replicas) {
      for (const kv::v1::ReplicaRef& replica : placement.read_replicas()) {
        if (SuccessorOf(replica, placement) != nullptr) {
          placed->moving.insert(partition);
          emptying->emplace(replica.node_id());
        }
      }
    } else if (!placement.coming().empty()) {
      placed->moving.insert(partition);
      const std::vector<NodeId> leaving = NodesLeaving(placement);
      emptying->insert(leaving.begin(), leaving.end());
    }
  }
}

}  // namespace

std::vector<NodeId> AwaitedNodesOf(const internal::v1::ClusterState& state,
                                   const NodeObservations& observed) {
  const NodeConditions nodes(state, observed);
  std::vector<NodeId> awaited;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    if (!nodes.IsDrained(node) && !nodes.ObservationOf(node).IsAvailable()) {
      awaited.push_back(node);
    }
  }
  if (!awaited.empty()) {
    const auto holders = ReplicaCounts(state);
    std::erase_if(awaited, [&](NodeId node) {
      return !holders.contains(node) && !nodes.ObservationOf(node).changed_lately;
    });
  }
  return awaited;
}

bool AnyCanBegin(const std::vector<Replacement>& replacements) {
  return std::ranges::any_of(replacements,
                             [](const Replacement& each) { return each.begin.has_value(); });
}

std::string WhyNotBalancing(const internal::v1::ClusterState& state,
                            const NodeObservations& observed,
                            const std::vector<Replacement>& replacements) {
  if (!state.settings().balance()) {
    return "balancing is off: kvctl cluster set --balance on";
  }
  if (AnyCanBegin(replacements)) {
    return "replicas that are missing, surplus or must leave their node come first";
  }
  const NodeConditions nodes(state, observed);
  // Writes and copies may then wait for a new node to take some replicas.
  const bool is_urgent = std::ranges::any_of(observed, [&nodes](const auto& each) {
    return each.second.IsShortOfSpace() && !nodes.IsDrained(each.first);
  });
  if (!is_urgent && std::ranges::any_of(state.keyspaces(), IsCopyTarget)) {
    return "a keyspace is being copied into new partitions";
  }
  if (const std::vector<NodeId> awaited = AwaitedNodesOf(state, observed); !awaited.empty()) {
    return fmt::format("{} must return first, or be replaced or drained", NamesOf(awaited));
  }
  if (!is_urgent &&
      std::ranges::any_of(observed, [](const auto& each) { return each.second.changed_lately; })) {
    return "a node has come or gone lately, or the meta group has a new leader: balancing waits "
           "for up to a minute after that";
  }
  return "";
}

BalancePlan BalancePlanFor(const internal::v1::ClusterState& state,
                           const NodeObservations& observed, const DiskCapacities& disks) {
  const NodeConditions nodes(state, observed);
  std::vector<PlacedKeyspace> keyspaces;
  std::set<NodeId> emptying;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (PlacedKeyspace& part : AsPlaced(keyspace, nodes, disks)) {
      MarkFixedAndMoving(keyspace, nodes, &part, &emptying);
      keyspaces.push_back(std::move(part));
    }
  }
  const std::vector<NodeId> awaited = AwaitedNodesOf(state, observed);
  std::vector<FleetNode> fleet;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    const NodeObservation& seen = nodes.ObservationOf(node);
    if ((seen.IsAvailable() && !nodes.IsDrained(node)) ||
        std::ranges::binary_search(awaited, node)) {
      // If no disk has space, small replicas may go anywhere, and would be shed back and forth.
      fleet.push_back({.node = {.node_id = node,
                                .zone = record.node().zone(),
                                .weight = record.node().weight()},
                       .capacity = disks.CapacityOn(node),
                       .sheds = seen.sheds && disks.AnyHasSpace() && !emptying.contains(node)});
    }
  }
  return PlanBalance(std::move(fleet), std::move(keyspaces));
}

}  // namespace quorate
