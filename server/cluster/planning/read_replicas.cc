#include "server/cluster/planning/read_replicas.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ChangeReadReplica;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

ChangeReadReplica ChangeOf(const PartitionPlacement& placement, const ReplicaRef* leaving) {
  ChangeReadReplica change;
  change.set_group_id(placement.group_id());
  change.set_placement_epoch(placement.epoch());
  change.set_leaving(leaving == nullptr ? 0 : leaving->incarnation());
  return change;
}

bool IsSurplus(const ReplicaRef& replica, const ReplicaNeed& need) {
  return std::ranges::count(need.surplus, NodeId(replica.node_id())) != 0;
}

// Returns whether a wanted read replica is being filled, or can be added now.
bool GainsReadReplica(const PartitionPlacement& placement, const ReplicaNeed& need,
                      const NodeConditions& nodes) {
  const auto is_being_filled = [&](const ReplicaRef& replica) {
    return !IsSurplus(replica, need) && nodes.IsFit(replica) && !nodes.IsFilled(replica);
  };
  return std::ranges::any_of(placement.read_replicas(), is_being_filled) ||
         std::ranges::any_of(need.lacking, [&](NodeId to) {
           return AddReadReplica(placement, NodeId(), to, nodes).has_value();
         });
}

// Returns whether read replicas are wanted, and none of the wanted ones has its data.
bool AwaitsReadReplica(const PartitionPlacement& placement, const ReplicaNeed& need,
                       const NodeConditions& nodes) {
  const bool wants_any = !need.lacking.empty() || !need.why_unplaced.empty() ||
                         std::cmp_greater(placement.read_replicas_size(), need.surplus.size());
  return wants_any && std::ranges::none_of(placement.read_replicas(), [&](const ReplicaRef& each) {
           return !IsSurplus(each, need) && nodes.IsFilled(each);
         });
}

bool ShouldDrop(const ReplicaRef& replica, const PartitionPlacement& placement,
                const ReplicaNeed& need, const NodeConditions& nodes) {
  const NodeId node(replica.node_id());
  const NodeObservation& seen = nodes.ObservationOf(replica);
  if (nodes.IsDamaged(replica) || seen.without_room.contains(replica.incarnation()) ||
      IsSurplus(replica, need)) {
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

// Returns whether the voters wait for a node that has been silent only briefly.
bool AwaitsSilentNode(const PartitionPlacement& placement, const ReplicaNeed& voters,
                      const NodeConditions& nodes) {
  const auto is_silent = [&nodes](const auto& node) {
    return !nodes.ObservationOf(node).IsAvailable() && !nodes.ObservationOf(node).IsLost();
  };
  return std::ranges::any_of(voters.lacking, is_silent) ||
         std::ranges::any_of(placement.coming(), is_silent);
}

// Takes those out of `need->surplus` that stay for now, as they may be the only copies outside the
// voters' region. `voters` is what the voters need.
void DelaySurplus(const kv::v1::Keyspace& keyspace, const PartitionPlacement& placement,
                  const ReplicaNeed& voters, bool is_about_to_move, const NodeConditions& nodes,
                  ReplicaNeed* need) {
  if (need->surplus.empty()) {
    return;
  }
  // A voter that cannot move may be waiting for a read replica's node.
  const bool voters_will_move =
      is_about_to_move || AwaitsSilentNode(placement, voters, nodes) ||
      (!placement.coming().empty() && WhyMoveCannotEnd(&keyspace, placement, nodes).empty());
  const auto is_in_the_way = [&voters](NodeId node) {
    return std::ranges::count(voters.lacking, node) != 0;
  };
  const bool any_is_in_the_way = std::ranges::any_of(need->surplus, is_in_the_way);
  const bool expects_copy = voters_will_move || GainsReadReplica(placement, *need, nodes);
  const bool lacks_copy = any_is_in_the_way || !voters.surplus.empty() ||
                          !placement.coming().empty() || AwaitsReadReplica(placement, *need, nodes);
  std::erase_if(need->surplus, [&](NodeId node) {
    // Where voters may go, one may be waiting for the node or for its disk space.
    const bool can_wait = nodes.IsInRegions(node, keyspace.policy())
                              ? any_is_in_the_way && !is_in_the_way(node)
                              : lacks_copy;
    return (expects_copy || can_wait) && !nodes.ObservationOf(node).IsLost() &&
           !nodes.IsDrained(node);
  });
}

std::optional<ChangeReadReplica> NextChange(const PartitionPlacement& placement,
                                            const ReplicaNeed& need, const NodeConditions& nodes) {
  const bool is_spare = nodes.HasMajority(placement, &NodeConditions::IsSound);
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
      !nodes.HasMajority(placement, &NodeConditions::IsSound) || HoldsReplica(to, placement) ||
      !nodes.ObservationOf(to).IsAvailable() || (leaving != nullptr && leaving->replaces() != 0)) {
    return std::nullopt;
  }
  ChangeReadReplica change = ChangeOf(placement, leaving);
  change.set_to_node(to.value());
  return change;
}

std::vector<ReadReplicaStep> ReadReplicaStepsFor(const NodeConditions& nodes,
                                                 const ClusterNeeds& needs,
                                                 const std::vector<Replacement>& replacements) {
  std::set<uint64_t> about_to_move;
  for (const Replacement& replacement : replacements) {
    if (replacement.begin) {
      about_to_move.insert(replacement.placement->group_id());
    }
  }
  std::vector<ReadReplicaStep> steps;
  for (const kv::v1::Keyspace& keyspace : nodes.state().keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      const std::pair place(keyspace.keyspace_id(), placement.partition());
      const bool has_need = needs.read_replicas.contains(place);
      if (!has_need && placement.read_replicas().empty()) {
        continue;
      }
      const auto need_in = [&place](const ReplicaNeeds& all) {
        return all.contains(place) ? all.at(place) : ReplicaNeed();
      };
      ReplicaNeed need = need_in(needs.read_replicas);
      DelaySurplus(keyspace, placement, need_in(needs.replicas),
                   about_to_move.contains(placement.group_id()), nodes, &need);
      auto change = NextChange(placement, need, nodes);
      if (change || has_need) {
        std::string why_not = change ? "" : need.why_unplaced;
        steps.push_back({&keyspace, &placement, std::move(change), std::move(why_not)});
      }
    }
  }
  return steps;
}

}  // namespace quorate
