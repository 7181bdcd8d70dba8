#ifndef SERVER_CLUSTER_PLANNING_META_STEP_H_
#define SERVER_CLUSTER_PLANNING_META_STEP_H_

#include <optional>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

// Returns the meta group's next move, or nullopt if none is needed or one is making progress. Pure.
//
// The group gets 3 voters with at least three nodes and 5 with at least five, spread over zones as
// evenly as the live nodes permit. A voter leaves a drained node as soon as there is a replacement
// (meta_voters.h). An incoming voter that is lost is replaced once its node is drained. A node with
// a full disk is chosen only as a last resort, and a node with a failed store never.
[[nodiscard]] std::optional<internal::v1::BeginMove> MetaStep(
    const internal::v1::ClusterState& state, const NodeObservations& observed,
    const DiskCapacities& disks);
[[nodiscard]] inline std::optional<internal::v1::BeginMove> MetaStep(
    const internal::v1::ClusterState& state, const NodeObservations& observed) {
  return MetaStep(state, observed, DiskCapacities(state, observed));
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_META_STEP_H_
