// Pure functions that derive a node's replicas from the cluster state.
#ifndef SERVER_CLUSTER_STATE_REPLICA_SPECS_H_
#define SERVER_CLUSTER_STATE_REPLICA_SPECS_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/replication/permanent_replica.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// The id of the node that bootstraps a cluster, and the incarnation of its meta replica.
inline constexpr NodeId kFounderNode{1};
inline constexpr ReplicaId kFounderMetaReplica{1};
// The meta group's initial number of replicas.
inline constexpr size_t kMetaFounders = 1;

// Returns the replicas that the state places on the node, by group, including its meta replica, its
// hint store, and both sides of open moves. A removed node has none. The hint store is there while
// a keyspace needs it, or if `had_hints`.
[[nodiscard]] std::vector<ReplicaSpec> SpecsOf(const internal::v1::ClusterState& state,
                                               NodeId node_id, bool had_hints = false);
// Returns the replica that stores a node's hints. It belongs to no partition (hint_store.h).
[[nodiscard]] constexpr ReplicaId HintOwnerOf(NodeId node_id) {
  return ReplicaId(kFirstPermanentReplica.value() | node_id.value());
}
[[nodiscard]] constexpr bool IsHintOwner(ReplicaId replica) { return IsPermanent(replica); }
// Returns whether any keyspace is `sloppy` or is still changing from `sloppy`.
[[nodiscard]] bool KeepsHints(const internal::v1::ClusterState& state);

// Returns the partition's era, which is the most significant part of its versions.
[[nodiscard]] inline uint32_t EraOf(const kv::v1::Keyspace& keyspace,
                                    const kv::v1::PartitionPlacement& placement) {
  return placement.era() != 0 ? placement.era() : keyspace.era();
}
// Returns the meta replica that the first node starts before a cluster state exists.
[[nodiscard]] ReplicaSpec FounderMetaSpec();

// See ReplicaSpec::needs_load. After a forced recovery the partition has whatever was left.
[[nodiscard]] inline bool NeedsLoad(const kv::v1::Keyspace& keyspace,
                                    const kv::v1::PartitionPlacement& placement) {
  return (!keyspace.restored_from().empty() || keyspace.generation() != 0) && placement.era() == 0;
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_REPLICA_SPECS_H_
