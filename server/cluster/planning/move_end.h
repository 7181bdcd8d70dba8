// Pure functions that predict whether a replica move can complete, given the nodes' conditions.
#ifndef SERVER_CLUSTER_PLANNING_MOVE_END_H_
#define SERVER_CLUSTER_PLANNING_MOVE_END_H_

#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

// Returns the obstacle and its remedy as a message, or an empty string if the move can complete.
// `moving` must have `coming` set. `keyspace` is null for the meta group.
//
// The incoming replicas must be reachable. A Raft group also needs majorities of its old and new
// voters. A new quorum owner needs to fetch from as many former owners as FormerOwnersNeededBy
// says.
[[nodiscard]] std::string WhyMoveCannotEnd(const kv::v1::Keyspace* keyspace,
                                           const kv::v1::PartitionPlacement& moving,
                                           const NodeConditions& nodes);

// Returns the placement after `begin`, even if that supersedes an open move
// (cluster_state_moves.h). Incoming replicas get placeholder incarnations.
[[nodiscard]] kv::v1::PartitionPlacement AsBegun(const kv::v1::Keyspace* keyspace,
                                                 const kv::v1::PartitionPlacement& placement,
                                                 const internal::v1::BeginMove& begin);

// Formats sorted, distinct ids: "node 3", "nodes 3 and 5", "nodes 3, 5 and 7".
[[nodiscard]] std::string NamesOf(std::vector<NodeId> nodes);

// Returns the incoming replica of `moving` if it is unfit, its node is drained, and another may
// take its place; else null. That deletes it, so it stays while a Raft majority may need its vote.
[[nodiscard]] const kv::v1::ReplicaRef* IncomingToReplace(const kv::v1::Keyspace* keyspace,
                                                          const kv::v1::PartitionPlacement& moving,
                                                          const NodeConditions& nodes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_MOVE_END_H_
