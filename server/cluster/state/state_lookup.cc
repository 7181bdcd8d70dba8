#include "server/cluster/state/state_lookup.h"

#include <algorithm>

namespace quorate {
namespace {

using internal::v1::ClusterState;
using internal::v1::NodeRecord;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

// A keyspace's group ids are consecutive, so the id gives the partition's index.
const PartitionPlacement* AtItsNumber(const kv::v1::Keyspace& keyspace, uint64_t group_id) {
  if (keyspace.partitions().empty() || group_id < keyspace.partitions(0).group_id()) {
    return nullptr;
  }
  const uint64_t index = group_id - keyspace.partitions(0).group_id();
  if (index >= static_cast<uint64_t>(keyspace.partitions_size())) {
    return nullptr;
  }
  const PartitionPlacement& placement = keyspace.partitions(static_cast<int>(index));
  return placement.group_id() == group_id ? &placement : nullptr;
}

}  // namespace

const NodeRecord* FindNode(const ClusterState& state, NodeId node_id) {
  for (const NodeRecord& node : state.nodes()) {
    if (NodeId(node.node().node_id()) == node_id) {
      return &node;
    }
  }
  return nullptr;
}

const NodeRecord* FindNodeByDisk(const ClusterState& state, std::string_view disk_id) {
  for (const NodeRecord& node : state.nodes()) {
    if (node.disk_id() == disk_id) {
      return &node;
    }
  }
  return nullptr;
}

const kv::v1::Keyspace* FindKeyspace(const ClusterState& state, std::string_view name) {
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    if (keyspace.name() == name) {
      return &keyspace;
    }
  }
  return nullptr;
}

const kv::v1::Keyspace* FindKeyspaceById(const ClusterState& state, uint64_t keyspace_id) {
  const auto found =
      std::ranges::find(state.keyspaces(), keyspace_id, &kv::v1::Keyspace::keyspace_id);
  return found == state.keyspaces().end() ? nullptr : &*found;
}

const ReplicaRef* ReplicaOn(NodeId node_id,
                            const google::protobuf::RepeatedPtrField<ReplicaRef>& replicas) {
  const auto found = std::find_if(
      replicas.begin(), replicas.end(),
      [node_id](const ReplicaRef& replica) { return NodeId(replica.node_id()) == node_id; });
  return found == replicas.end() ? nullptr : &*found;
}

bool HoldsReplica(NodeId node_id, const PartitionPlacement& placement) {
  return ReplicaOn(node_id, placement.replicas()) != nullptr ||
         ReplicaOn(node_id, placement.coming()) != nullptr ||
         ReplicaOn(node_id, placement.read_replicas()) != nullptr;
}

std::vector<NodeId> NodesThatServe(const PartitionPlacement& placement, bool weak_read) {
  std::vector<NodeId> nodes;
  nodes.reserve(static_cast<size_t>(placement.replicas_size()));
  for (const ReplicaRef& replica : placement.replicas()) {
    nodes.emplace_back(replica.node_id());
  }
  for (int i = 0; weak_read && i < placement.read_replicas_size(); ++i) {
    nodes.emplace_back(placement.read_replicas(i).node_id());
  }
  return nodes;
}

std::string_view RegionOfNode(const ClusterState& state, uint64_t node_id) {
  const auto* const record = FindNode(state, NodeId(node_id));
  return record == nullptr ? std::string_view() : RegionOfZone(record->node().zone());
}

GroupPlace FindGroupPlace(const ClusterState& state, uint64_t group_id) {
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    if (const PartitionPlacement* placement = AtItsNumber(keyspace, group_id)) {
      return {.keyspace = &keyspace, .placement = placement};
    }
  }
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      if (placement.group_id() == group_id) {
        return {.keyspace = &keyspace, .placement = &placement};
      }
    }
  }
  return {};
}

MutableGroupPlace FindGroupPlace(ClusterState* state, uint64_t group_id) {
  const GroupPlace place = FindGroupPlace(*state, group_id);
  return {.keyspace = const_cast<kv::v1::Keyspace*>(place.keyspace),
          .placement = const_cast<PartitionPlacement*>(place.placement)};
}

std::optional<PartitionPlacement> PlacementOf(const ClusterState& state, uint64_t group_id) {
  if (group_id == kMetaGroup.value()) {
    PartitionPlacement meta;
    meta.set_epoch(state.meta_epoch());
    *meta.mutable_replicas() = state.meta_replicas();
    *meta.mutable_coming() = state.meta_coming();
    return meta;
  }
  const PartitionPlacement* const placement = FindGroupPlace(state, group_id).placement;
  return placement == nullptr ? std::nullopt : std::make_optional(*placement);
}

uint32_t UndrainedNodeCount(const internal::v1::ClusterState& state, std::string_view region) {
  return static_cast<uint32_t>(std::ranges::count_if(state.nodes(), [region](const auto& record) {
    return !record.node().drained() &&
           (region.empty() || RegionOfZone(record.node().zone()) == region);
  }));
}

std::map<NodeId, uint64_t> ReplicaCounts(const internal::v1::ClusterState& state) {
  std::map<NodeId, uint64_t> counts;
  const auto count = [&counts](const auto& replicas, const auto& coming) {
    for (const kv::v1::ReplicaRef& replica : replicas) {
      ++counts[NodeId(replica.node_id())];
    }
    for (const kv::v1::ReplicaRef& replica : coming) {
      const NodeId node(replica.node_id());
      counts[node] += ReplicaOn(node, replicas) == nullptr ? 1 : 0;
    }
  };
  count(state.meta_replicas(), state.meta_coming());
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      count(placement.replicas(), placement.coming());
    }
  }
  return counts;
}

bool HoldsReadReplica(const internal::v1::ClusterState& state, NodeId node_id) {
  return std::ranges::any_of(state.keyspaces(), [node_id](const kv::v1::Keyspace& keyspace) {
    return std::ranges::any_of(keyspace.partitions(), [node_id](const PartitionPlacement& each) {
      return ReplicaOn(node_id, each.read_replicas()) != nullptr;
    });
  });
}

}  // namespace quorate
