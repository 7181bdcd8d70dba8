#ifndef SERVER_ADMIN_LAST_COPIES_H_
#define SERVER_ADMIN_LAST_COPIES_H_

#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"
#include "raft/types.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

inline constexpr int kLastCopiesNamedMax = 1000;

// Lists the partitions that would be lost with `node`. Replicas do not count as copies if they are
// on a removed node, damaged, being rebuilt, or still arriving by a move (the state does not say
// how much those hold). This is pure.
void AddLastCopies(const internal::v1::ClusterState& state, const NodeObservations& observed,
                   NodeId node, kv::v1::DrainNodeResponse* response);

}  // namespace quorate

#endif  // SERVER_ADMIN_LAST_COPIES_H_
