// What changes next about who votes in the meta group. Pure.
#ifndef SERVER_CLUSTER_STATE_META_STEP_H_
#define SERVER_CLUSTER_STATE_META_STEP_H_

#include <optional>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/disk_capacities.h"
#include "server/cluster/state/node_conditions.h"

namespace quorate {

// The meta group's move that is due; nothing while one is under way that gets along.
//
// The group gets 3 voters from three nodes on, 5 from five on, spread over zones as evenly as the
// live nodes permit, none on a drained node for longer than it takes to find another one
// (meta_voters.h). One that is lost while it comes gives way once its node is drained. A node
// with a full disk gets a voter only where no other one is left, and one with a failed store none.
[[nodiscard]] std::optional<internal::v1::BeginMove> MetaStep(
    const internal::v1::ClusterState& state, const NodeSights& sights, const DiskCapacities& rooms);
[[nodiscard]] inline std::optional<internal::v1::BeginMove> MetaStep(
    const internal::v1::ClusterState& state, const NodeSights& sights) {
  return MetaStep(state, sights, DiskCapacities(state, sights));
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_META_STEP_H_
