// The cluster state machine's rules for keyspaces that name regions, and its command for read
// replicas. They keep two invariants, whatever a planner or an operator proposes:
//
//   - No region gets more of a partition's replicas than the policy gives it. So a node outside the
//     named regions gets none, and a move of a quorum partition stays within its region.
//   - A partition's replicas are listed in the order of their regions, so that the preferred leader
//     is in the best one.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_REGIONS_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_REGIONS_H_

#include <string>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "proto/regions.h"
#include "raft/types.h"

namespace quorate {

// Checks the region of `node`, which gets one of a partition's future `replicas`. An empty list of
// regions allows all. Errors name `field`.
[[nodiscard]] absl::Status CheckRegionOfReplica(
    const std::string& field, const internal::v1::ClusterState& state, const RegionCounts& regions,
    const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas, uint64_t node);

// Fails if a region that gets more replicas than it had `before` has too few undrained nodes.
[[nodiscard]] absl::Status CheckRegionsHaveNodes(const internal::v1::ClusterState& state,
                                                 const kv::v1::KeyspacePolicy& policy,
                                                 const kv::v1::KeyspacePolicy& before = {});

// Returns whether the order has changed. Replicas of one region keep theirs.
bool SortByRegion(const internal::v1::ClusterState& state, const RegionCounts& regions,
                  kv::v1::PartitionPlacement* placement);

// Returns whether the node has a replica of a keyspace that names regions, so that its own region
// must not change.
[[nodiscard]] bool IsBoundToRegion(const internal::v1::ClusterState& state, NodeId node);

// It has the contract of ApplyBeginMove.
[[nodiscard]] absl::Status ApplyChangeReadReplica(internal::v1::ClusterState* state,
                                                  const internal::v1::ChangeReadReplica& change);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_REGIONS_H_
