// The cluster state machine's commands for moving replicas and for draining or removing nodes.
//
// A move uses three commands. Each is rejected if it was planned on another placement epoch, unless
// its goal is already met: a retry is recognised by its goal, not by counting epochs.
//
//   BeginMove   Sets `coming` to the target replicas. Nodes create the new ones, and the group's
//               leader reconfigures its voters to match.
//   CancelMove  Swaps `replicas` and `coming`, so that the voters move back. A rebuild (one node
//               on both sides) cannot be cancelled, because the damaged replica's log is gone.
//   FinishMove  Makes `coming` the new `replicas`. Nodes delete the replicas no longer listed.
//
// During a one-for-one move, another BeginMove may replace the incoming replica with a third, since
// both the old and the new one may be lost by then. The remaining replicas carry on, and the
// group's log determines who votes. All progress is in the state, so the driver of a move is
// stateless.
//
// RecoverPartition is not a move, since the group does not agree to it. It makes one survivor the
// only replica of a group that lost its majority. The survivor gets a new incarnation
// (server/replication/applying/take_over.h), which fences off the old group, and a new era, so that
// no version is reused. Ordinary moves then add the missing replicas. If all replicas were on
// removed nodes, a new and empty one founds the group again, also in a new era.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_MOVES_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_MOVES_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// Returns the incoming replica that replaces a damaged one on the same node, or null.
[[nodiscard]] const kv::v1::ReplicaRef* Rebuilt(const kv::v1::PartitionPlacement& placement);

// Returns the incoming replica of an open one-for-one move, which may still be replaced, or null.
[[nodiscard]] const kv::v1::ReplicaRef* Retractable(const kv::v1::PartitionPlacement& placement);

// Returns the nodes that hold no replica once the open move is complete.
[[nodiscard]] std::vector<NodeId> NodesLeaving(const kv::v1::PartitionPlacement& placement);

// Returns whether the open move is going back to the original replicas. The result is not
// valid for a move that only drops replicas, or for its cancellation.
[[nodiscard]] bool WasCancelled(const kv::v1::PartitionPlacement& placement);

// Returns whether the placement still contains the replica that was recovered from `survivor`.
[[nodiscard]] bool RecoveredFrom(const kv::v1::PartitionPlacement& placement, uint64_t survivor);

// Returns the placement after `begin`. New replicas take the positions of the leaving ones, and any
// others are appended. Their incarnations count up from `first_incarnation`.
[[nodiscard]] kv::v1::PartitionPlacement WithMove(const kv::v1::PartitionPlacement& placement,
                                                  const internal::v1::BeginMove& begin,
                                                  uint64_t first_incarnation);

// These have the contract of ApplyClusterCommand. They return ABORTED if the placement's epoch has
// changed and the command's goal is not already met.
[[nodiscard]] absl::Status ApplyBeginMove(internal::v1::ClusterState* state,
                                          const internal::v1::BeginMove& planned);
[[nodiscard]] absl::Status ApplyFinishMove(internal::v1::ClusterState* state,
                                           const internal::v1::FinishMove& finish);
[[nodiscard]] absl::Status ApplyCancelMove(internal::v1::ClusterState* state,
                                           const internal::v1::CancelMove& cancel);
[[nodiscard]] absl::Status ApplyRecoverPartition(internal::v1::ClusterState* state,
                                                 const internal::v1::RecoverPartition& recover);
[[nodiscard]] absl::Status ApplyPreferLeader(internal::v1::ClusterState* state,
                                             const internal::v1::PreferLeader& prefer);
[[nodiscard]] absl::Status ApplyUnpinPartition(internal::v1::ClusterState* state,
                                               const internal::v1::UnpinPartition& unpin);
// Rejects a drain that would leave a keyspace too few nodes, once all nodes support this check.
[[nodiscard]] absl::Status ApplySetNodeState(internal::v1::ClusterState* state,
                                             const internal::v1::SetNodeState& change);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_MOVES_H_
