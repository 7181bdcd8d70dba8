// Which replicas a node shall hold. Pure functions.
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

// The founder's node id, and the incarnation of its meta replica.
inline constexpr NodeId kFounderNode{1};
inline constexpr ReplicaId kFounderMetaReplica{1};
// Replicas that the meta group begins with.
inline constexpr size_t kMetaFounders = 1;

// The replicas that the state places on the node, the meta group's and that of its hints included,
// by group; during a move both those that shall go and those that come. A node that was removed has
// none.
[[nodiscard]] std::vector<ReplicaSpec> SpecsOf(const internal::v1::ClusterState& state,
                                               NodeId node_id);
// The group that holds a node's hints: an owner of no partition (hint_store.h).
[[nodiscard]] constexpr ReplicaId HintOwnerOf(NodeId node_id) {
  return ReplicaId(kFirstPermanentReplica.value() | node_id.value());
}
[[nodiscard]] constexpr bool IsHintOwner(ReplicaId replica) { return IsPermanent(replica); }
// Whether nodes keep hints: some keyspace is sloppy, or is only just leaving that.
[[nodiscard]] bool KeepsHints(const internal::v1::ClusterState& state);

// The leading part of versions in this partition of the keyspace.
[[nodiscard]] inline uint32_t EraOf(const kv::v1::Keyspace& keyspace,
                                    const kv::v1::PartitionPlacement& placement) {
  return placement.era() != 0 ? placement.era() : keyspace.era();
}
// The meta group as its founder begins it, before there is a state.
[[nodiscard]] ReplicaSpec FounderMetaSpec();

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_REPLICA_SPECS_H_
