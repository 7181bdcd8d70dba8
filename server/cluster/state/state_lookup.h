// Pure functions that find nodes, keyspaces and groups in a cluster state.
#ifndef SERVER_CLUSTER_STATE_STATE_LOOKUP_H_
#define SERVER_CLUSTER_STATE_STATE_LOOKUP_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "proto/keyspace_settings.h"
#include "raft/types.h"

namespace quorate {

// The Raft group that replicates the cluster state.
inline constexpr GroupId kMetaGroup{0};

// These return null if there is no match. The pointer is valid until the state changes.
[[nodiscard]] const internal::v1::NodeRecord* FindNode(const internal::v1::ClusterState& state,
                                                       NodeId node_id);
[[nodiscard]] const internal::v1::NodeRecord* FindNodeByDisk(
    const internal::v1::ClusterState& state, std::string_view disk_id);
[[nodiscard]] const kv::v1::Keyspace* FindKeyspace(const internal::v1::ClusterState& state,
                                                   std::string_view name);

[[nodiscard]] const kv::v1::Keyspace* FindKeyspaceById(const internal::v1::ClusterState& state,
                                                       uint64_t keyspace_id);
[[nodiscard]] inline kv::v1::Keyspace* FindKeyspaceById(internal::v1::ClusterState* state,
                                                        uint64_t keyspace_id) {
  return const_cast<kv::v1::Keyspace*>(FindKeyspaceById(*state, keyspace_id));
}
// Returns the replica on this node, or null. The pointer is valid until the list changes.
[[nodiscard]] const kv::v1::ReplicaRef* ReplicaOn(
    NodeId node_id, const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas);
// Returns whether the node has a current, incoming or read replica of the partition.
[[nodiscard]] bool HoldsReplica(NodeId node_id, const kv::v1::PartitionPlacement& placement);
// Returns the nodes of the current replicas, and for a weak read then those of the read replicas.
[[nodiscard]] std::vector<NodeId> NodesThatServe(const kv::v1::PartitionPlacement& placement,
                                                 bool weak_read);
// Returns an empty name for an unknown node. The result is valid until the state changes.
[[nodiscard]] std::string_view RegionOfNode(const internal::v1::ClusterState& state,
                                            uint64_t node_id);

// A group's keyspace and placement. Both are null for an unknown group and for the meta group. The
// pointers are valid until the state changes.
struct GroupPlace {
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;
};
[[nodiscard]] GroupPlace FindGroupPlace(const internal::v1::ClusterState& state, uint64_t group_id);

// The same, for a state that is being changed.
struct MutableGroupPlace {
  kv::v1::Keyspace* keyspace = nullptr;
  kv::v1::PartitionPlacement* placement = nullptr;
};
[[nodiscard]] MutableGroupPlace FindGroupPlace(internal::v1::ClusterState* state,
                                               uint64_t group_id);
// Returns the placement of any group, including the meta group, or nullopt if it does not exist.
[[nodiscard]] std::optional<kv::v1::PartitionPlacement> PlacementOf(
    const internal::v1::ClusterState& state, uint64_t group_id);

// Returns how many nodes may take replicas. A removed node counts as drained.
// An empty `region` means all.
[[nodiscard]] uint32_t UndrainedNodeCount(const internal::v1::ClusterState& state,
                                          std::string_view region = {});

// Returns how many groups, including the meta group, have or are getting a replica on each node.
// Nodes without any are absent. Read replicas do not count.
[[nodiscard]] std::map<NodeId, uint64_t> ReplicaCounts(const internal::v1::ClusterState& state);
[[nodiscard]] bool HoldsReadReplica(const internal::v1::ClusterState& state, NodeId node_id);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STATE_LOOKUP_H_
