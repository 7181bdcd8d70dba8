// Whether a move of replicas can end while the nodes stand as they do. Pure.
#ifndef SERVER_CLUSTER_STATE_MOVE_END_H_
#define SERVER_CLUSTER_STATE_MOVE_END_H_

#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/node_conditions.h"

namespace quorate {

// Why not, in a sentence for people that says what helps; empty: it can. `moving` has `coming`.
//
// A Raft group agrees to the new voters by a majority of the old ones and one of the new, and
// whoever comes has to be there. In a quorum keyspace the new owner fetches what it lacks itself,
// from as many of the former ones as FormerOwnersNeededBy says. `keyspace` is null for the meta
// group.
[[nodiscard]] std::string WhyMoveCannotEnd(const kv::v1::Keyspace* keyspace,
                                           const kv::v1::PartitionPlacement& moving,
                                           const NodeConditions& nodes);

// What the placement will be once `begin` is applied, also where that takes the place of an open
// move (cluster_state_moves.h); incarnations of those that come are made up.
[[nodiscard]] kv::v1::PartitionPlacement AsBegun(const kv::v1::Keyspace* keyspace,
                                                 const kv::v1::PartitionPlacement& placement,
                                                 const internal::v1::BeginMove& begin);

// "node 3", "nodes 3 and 5", "nodes 3, 5 and 7": each once, by id.
[[nodiscard]] std::string NamesOf(std::vector<NodeId> nodes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_MOVE_END_H_
