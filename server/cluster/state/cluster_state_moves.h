// The cluster state machine: moves of replicas, and what is wanted of nodes.
//
// A move is three facts, each a command that is refused when it was planned on another state than
// the one it meets. It can be repeated: that is told by what it wants, which is so by then; how
// often the placement has changed since says nothing.
//
//   BeginMove   `coming` says what the replicas shall be. Nodes make the new replicas, and the
//               group's leader takes the group's voters there.
//   CancelMove  exchanges `replicas` and `coming`: the voters go back to where they were.
//               Not where a damaged replica is rebuilt (a node is on both sides): its
//               log is gone.
//
// Where one replica takes the place of another, a further BeginMove may let it give way to a third
// one: neither may be left by then. Whoever stays goes on without it, and the group's log says who
// votes.
//
//   FinishMove  the group is there: `coming` becomes `replicas`, and nodes remove what is in
//               neither any more.
//
// Whoever drives a move needs to remember nothing: all of it is in the state.
//
// RecoverPartition is no move: no group agrees to it. It names one replica, of a group that lost
// its majority, as all that there is. Its node goes on under a new incarnation
// (server/replication/applying/take_over.h), so nothing that comes from the group as it was is
// heard any more; and in a new era, so no version that was given before is given again. The
// replicas that are missing then come by moves.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_MOVES_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_MOVES_H_

#include <cstdint>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// The replica that comes to where a damaged one of the same node leaves; null: the move, if one is
// open, is of another kind.
[[nodiscard]] const kv::v1::ReplicaRef* Rebuilt(const kv::v1::PartitionPlacement& placement);

// Of an open move, the replica that may give way to another one; null: none may, or no move is
// open.
[[nodiscard]] const kv::v1::ReplicaRef* Retractable(const kv::v1::PartitionPlacement& placement);

// The open move, of a partition or of one replica, goes back to those that were there when it
// began.
[[nodiscard]] bool WasCancelled(const kv::v1::PartitionPlacement& placement);

// It went on from this replica alone, and that is in it still.
[[nodiscard]] bool RecoveredFrom(const kv::v1::PartitionPlacement& placement, uint64_t survivor);

// What BeginMove makes of the placement: new replicas stand where those were that leave, the rest
// of them at the end; their incarnations are counted from `first_incarnation`.
[[nodiscard]] kv::v1::PartitionPlacement WithMove(const kv::v1::PartitionPlacement& placement,
                                                  const internal::v1::BeginMove& begin,
                                                  uint64_t first_incarnation);

// Parts of ApplyClusterCommand, with its contract. ABORTED: the placement's epoch is another one,
// and what is wanted is not so.
[[nodiscard]] absl::Status ApplyBeginMove(internal::v1::ClusterState* state,
                                          const internal::v1::BeginMove& planned);
[[nodiscard]] absl::Status ApplyFinishMove(internal::v1::ClusterState* state,
                                           const internal::v1::FinishMove& finish);
[[nodiscard]] absl::Status ApplyCancelMove(internal::v1::ClusterState* state,
                                           const internal::v1::CancelMove& cancel);
[[nodiscard]] absl::Status ApplyRecoverPartition(internal::v1::ClusterState* state,
                                                 const internal::v1::RecoverPartition& recover);
// No node is drained whose replicas the others would have no room for, once all nodes judge so.
[[nodiscard]] absl::Status ApplySetNodeState(internal::v1::ClusterState* state,
                                             const internal::v1::SetNodeState& change);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_MOVES_H_
