// Why a partition's replicas are where they are. Pure.
#ifndef SERVER_SERVICE_ADMIN_EXPLAIN_PARTITION_H_
#define SERVER_SERVICE_ADMIN_EXPLAIN_PARTITION_H_

#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/state/node_conditions.h"
#include "server/cluster/state/reconciler.h"
#include "server/cluster/state/replacements.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

// The state does not record why a node was chosen, and the loads of then are gone. So of the past
// only that is said which the state tells (since the beginning, by a move, by a recovery), and the
// rest is why it stays so or does not: what happens next is asked of the planner itself, and zones
// are compared as it compares them.
//
// `mendings` are MendingsOf the state; they and `place` point into it.
[[nodiscard]] kv::v1::ExplainPartitionResponse ExplainPlacement(
    const internal::v1::ClusterState& state, const NodeSights& sights,
    const std::vector<Replacement>& mendings, const std::vector<BlockedPartition>& held_up,
    const GroupPlace& place);

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_EXPLAIN_PARTITION_H_
