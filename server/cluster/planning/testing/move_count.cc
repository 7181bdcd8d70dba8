#include "server/cluster/planning/testing/move_count.h"

namespace quorate::fakes {
namespace {

using NodeBits = ZoneOracle::Nodes;

NodeBits BitsOf(const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) {
  NodeBits nodes = 0;
  for (const kv::v1::ReplicaRef& replica : replicas) {
    nodes |= ZoneOracle::Of(NodeId(replica.node_id()));
  }
  return nodes;
}

NodeBits BitsInTheEnd(const kv::v1::PartitionPlacement& placement) {
  return BitsOf(placement.coming().empty() ? placement.replicas() : placement.coming());
}

// To something as good as `now`, from some of `may_stay` and others of `free`.
int FewestCopiesTo(NodeBits now, const ZoneOracle& zones, NodeBits may_stay, NodeBits free) {
  const int size = ZoneOracle::Count(now);
  int fewest = ZoneOracle::Count(now & ~may_stay);
  for (NodeBits stay = may_stay; stay != 0; stay = (stay - 1) & may_stay) {
    const int copies = size - ZoneOracle::Count(stay);
    if (copies >= 0 && copies < fewest && copies <= ZoneOracle::Count(free) &&
        zones.Best(stay, free, size) <= zones.Of(now)) {
      fewest = copies;
    }
  }
  return fewest;
}

}  // namespace

void MoveCount::Count(const internal::v1::ClusterCommand& step, const Fleet& fleet) {
  const FleetGroup group = fleet.GroupOf(step.begin_move().group_id());
  if (group.keyspace == nullptr) {
    return;
  }
  const kv::v1::PartitionPlacement& placement = group.placement;
  Partition& partition =
      partitions_.try_emplace(placement.group_id(), Partition{.at_first = BitsInTheEnd(placement)})
          .first->second;
  const NodeBits there = BitsOf(placement.replicas()) | BitsOf(placement.coming());
  for (const uint64_t node : step.begin_move().to_nodes()) {
    partition.copies += (there & ZoneOracle::Of(NodeId(node))) == 0 ? 1 : 0;
  }
}

Copies MoveCount::Sum(const Fleet& fleet) const {
  NodeBits drained = 0;
  NodeBits taking = 0;
  for (const internal::v1::NodeRecord& record : fleet.state().nodes()) {
    const NodeId node(record.node().node_id());
    drained |= record.node().drained() ? ZoneOracle::Of(node) : 0;
    taking |= !record.node().drained() && fleet.IsUp(node) ? ZoneOracle::Of(node) : 0;
  }
  const ZoneOracle zones(fleet.state());
  Copies sum;
  for (const auto& [group, partition] : partitions_) {
    if (partition.copies == 0) {
      continue;
    }
    const NodeBits now = BitsInTheEnd(fleet.GroupOf(group).placement);
    sum.made += partition.copies;
    sum.fewest += FewestCopiesTo(now, zones, partition.at_first & (~drained | now),
                                 taking & ~partition.at_first);
  }
  return sum;
}

}  // namespace quorate::fakes
