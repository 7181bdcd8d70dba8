// What is lost with a node that is given up. Pure.
#ifndef SERVER_SERVICE_ADMIN_LAST_COPIES_H_
#define SERVER_SERVICE_ADMIN_LAST_COPIES_H_

#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"
#include "raft/types.h"
#include "server/cluster/state/node_conditions.h"

namespace quorate {

inline constexpr int kLastCopiesNamedMax = 1000;

// Names the partitions that have a replica on `node` and on no other one that is not removed. One
// that is only coming by a move is no copy yet: nothing in the state says how much it has. Nor is
// one that is damaged, or being rebuilt.
void AddLastCopies(const internal::v1::ClusterState& state, const NodeSights& sights, NodeId node,
                   kv::v1::DrainNodeResponse* response);

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_LAST_COPIES_H_
