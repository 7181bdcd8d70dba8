// Pure functions that compute and apply deltas between consecutive cluster states.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_DELTA_H_
#define SERVER_CLUSTER_STATE_CLUSTER_DELTA_H_

#include <optional>

#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// Returns the delta of the command that produced `after` from the previous epoch, with `sum` unset.
// It holds whole node records and only the changed partitions (all of a keyspace's, at most 4096,
// if its policy changed), so its size does not depend on the state's.
//
// Returns nullopt for commands that have no delta. The full state must be used then.
[[nodiscard]] std::optional<internal::v1::ClusterDelta> DeltaOf(
    const internal::v1::ClusterCommand& command, const internal::v1::ClusterState& after);

// Reproduces the next state byte for byte, including fields of later versions. Returns false and
// leaves `state` unchanged if the delta is based on another state.
//
// Keyspaces that the delta does not name are not touched, and may be absent from `state`.
[[nodiscard]] bool ApplyDelta(internal::v1::ClusterState* state,
                              const internal::v1::ClusterDelta& delta);

// Returns the state without its nodes and keyspaces.
[[nodiscard]] internal::v1::ClusterState HeadOf(const internal::v1::ClusterState& state);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_DELTA_H_
