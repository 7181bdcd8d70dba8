// The cluster state machine: what each command of the meta group does to the cluster state.
//
// Pure functions on protobuf values; the same command on the same state gives the same state on
// every node.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

inline constexpr uint32_t kClusterStateFormat = 1;
// The length of cluster ids and disk ids.
inline constexpr size_t kIdBytes = 16;

// Returns OK if the command was applied, which increments the epoch, or was already in effect,
// which changes nothing. An error has the outcome "not done" and leaves the state unchanged.
//
// All ids, incarnations and eras are allocated here from counters and never reused. Node, keyspace
// and group ids start at 1; group 0 is the meta group.
//
// A CreateKeyspace planned on another epoch fails with ABORTED and must be planned again. If the
// keyspace exists, the result is OK for an equal policy and else KEYSPACE_EXISTS, at any epoch.
//
// A command fails with CORRUPT if `state` does not descend from the state that its proposer saw.
// That means that the meta group has lost changes (lineage.h).
[[nodiscard]] absl::Status ApplyClusterCommand(internal::v1::ClusterState* state,
                                               const internal::v1::ClusterCommand& command);

// Returns the lowest feature level (proto/feature_level.h) of all nodes that are not
// removed. It only grows, because nodes with a lower level are not admitted.
[[nodiscard]] uint32_t FeatureLevelIn(const internal::v1::ClusterState& state);

// Compares addresses, zone, weight, feature level and boot counter, but not ids.
[[nodiscard]] bool SameAnnouncement(const internal::v1::NodeRecord& a,
                                    const internal::v1::NodeRecord& b);

// Formats an id as lower-case hexadecimal.
[[nodiscard]] std::string HexId(std::string_view bytes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_H_
