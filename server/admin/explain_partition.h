#ifndef SERVER_ADMIN_EXPLAIN_PARTITION_H_
#define SERVER_ADMIN_EXPLAIN_PARTITION_H_

#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

// Explains why a partition's replicas are where they are. The state records only how a replica
// arrived (creation, move or recovery), not why its node was chosen. The rest therefore explains
// why it stays or leaves, using the planner's own next steps and zone comparison.
//
// `replacements` are those planned for `state`. They and `place` point into it. This is pure.
[[nodiscard]] kv::v1::ExplainPartitionResponse ExplainPlacement(
    const internal::v1::ClusterState& state, const NodeObservations& observed,
    const std::vector<Replacement>& replacements, const std::vector<BlockedPartition>& blocked,
    const GroupPlace& place);

}  // namespace quorate

#endif  // SERVER_ADMIN_EXPLAIN_PARTITION_H_
