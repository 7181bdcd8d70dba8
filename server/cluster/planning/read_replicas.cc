#include "server/cluster/planning/read_replicas.h"

#include <algorithm>
#include <utility>

#include "server/cluster/planning/placed_keyspaces.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ChangeReadReplica;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

bool HasSoundMajority(const PartitionPlacement& placement, const NodeConditions& nodes) {
  const auto is_sound = [&nodes](const ReplicaRef& replica) { return nodes.IsSound(replica); };
  return 2 * std::ranges::count_if(placement.replicas(), is_sound) > placement.replicas_size();
}

ChangeReadReplica ChangeOf(const PartitionPlacement& placement, const ReplicaRef* leaving) {
  ChangeReadReplica change;
  change.set_group_id(placement.group_id());
  change.set_placement_epoch(placement.epoch());
  change.set_leaving(leaving == nullptr ? 0 : leaving->incarnation());
  return change;
}

bool ShouldDrop(const ReplicaRef& replica, const PartitionPlacement& placement,
                const ReplicaNeed& need, const NodeConditions& nodes) {
  const NodeId node(replica.node_id());
  const NodeObservation& seen = nodes.ObservationOf(replica);
  if (nodes.IsDamaged(replica) || seen.without_room.contains(replica.incarnation()) ||
      std::ranges::count(need.surplus, node) != 0) {
    return true;
  }
  if (const ReplicaRef* const successor = SuccessorOf(replica, placement)) {
    return nodes.IsFilled(*successor) && nodes.IsFit(*successor);
  }
  if (replica.replaces() != 0) {
    return seen.IsLost() || nodes.IsDrained(replica);
  }
  // One on a node that is only silent stays, or each long outage of a region would cost a copy.
  return FindNode(nodes.state(), node)->node().drained() &&
         std::ranges::count(need.leaving, node, &std::pair<NodeId, NodeId>::first) == 0;
}

std::optional<ChangeReadReplica> NextChange(const PartitionPlacement& placement,
                                            const ReplicaNeed& need, const NodeConditions& nodes) {
  const bool is_spare = HasSoundMajority(placement, nodes);
  for (const ReplicaRef& replica : placement.read_replicas()) {
    if (nodes.IsRemoved(replica) || (is_spare && ShouldDrop(replica, placement, need, nodes))) {
      return ChangeOf(placement, &replica);
    }
  }
  std::vector<std::pair<NodeId, NodeId>> wanted = need.leaving;
  for (const NodeId to : need.lacking) {
    wanted.emplace_back(NodeId(), to);
  }
  if (need.spread) {
    wanted.emplace_back(need.spread->from, need.spread->to);
  }
  for (const auto& [from, to] : wanted) {
    if (auto change = AddReadReplica(placement, from, to, nodes)) {
      return change;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<ChangeReadReplica> AddReadReplica(const PartitionPlacement& placement, NodeId from,
                                                NodeId to, const NodeConditions& nodes) {
  const ReplicaRef* const leaving = ReplicaOn(from, placement.read_replicas());
  if (!placement.coming().empty() || placement.replicas_size() < 2 ||
      !HasSoundMajority(placement, nodes) || HoldsReplica(to, placement) ||
      !nodes.ObservationOf(to).IsAvailable() || (leaving != nullptr && leaving->replaces() != 0)) {
    return std::nullopt;
  }
  ChangeReadReplica change = ChangeOf(placement, leaving);
  change.set_to_node(to.value());
  return change;
}

std::vector<ReadReplicaStep> ReadReplicaStepsFor(const NodeConditions& nodes,
                                                 const DiskCapacities& disks) {
  std::vector<ReadReplicaStep> steps;
  if (std::ranges::none_of(nodes.state().keyspaces(), ConcernsReadReplicas)) {
    return steps;
  }
  ReplicaNeeds needs =
      NeedsIn(ReplacementPlanFor(nodes, disks, Avoid::kLostNodes), /*of_read_replicas=*/true);
  for (const kv::v1::Keyspace& keyspace : nodes.state().keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      const auto found = needs.extract({keyspace.keyspace_id(), placement.partition()});
      if (!found && placement.read_replicas().empty()) {
        continue;
      }
      const ReplicaNeed need = found ? found.mapped() : ReplicaNeed();
      auto change = NextChange(placement, need, nodes);
      if (change || found) {
        std::string why_not = change ? "" : need.why_unplaced;
        steps.push_back({&keyspace, &placement, std::move(change), std::move(why_not)});
      }
    }
  }
  return steps;
}

}  // namespace quorate
