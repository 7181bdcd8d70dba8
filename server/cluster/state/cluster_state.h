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
// Cluster ids, disk ids.
inline constexpr size_t kIdBytes = 16;

// OK: the change is made (the epoch grew by one), or the state already says so (nothing changed).
// Error: refused, with outcome not done, and the state is as before.
//
// Ids are given here: nodes from 1, groups from 1 (0 is the meta group), incarnations, keyspaces
// from 1 and eras are counted up and never given twice.
//
// A CreateKeyspace planned on another epoch than the state's is refused as ABORTED: plan again. If
// the keyspace is there already, an equal policy is OK and another one KEYSPACE_EXISTS, whatever
// the epoch.
//
// A command whose proposer went by a state that this one does not come from is refused as CORRUPT:
// the meta group has lost changes (lineage.h).
[[nodiscard]] absl::Status ApplyClusterCommand(internal::v1::ClusterState* state,
                                               const internal::v1::ClusterCommand& command);

// The level (server/replication/feature_level.h) that all nodes know, but for those removed. It
// only grows: nodes that know less are not let in.
[[nodiscard]] uint32_t FeatureLevelIn(const internal::v1::ClusterState& state);
// NOT_AVAILABLE_YET naming the nodes that do not know such a command.
[[nodiscard]] absl::Status CheckAllKnow(const internal::v1::ClusterState& state,
                                        const internal::v1::ClusterCommand& command);

// True when the two records tell the same addresses, zone, weight and boot; ids are not compared.
[[nodiscard]] bool SameAnnouncement(const internal::v1::NodeRecord& a,
                                    const internal::v1::NodeRecord& b);

// Lower-case hexadecimal digits, two a byte: how ids are shown to people.
[[nodiscard]] std::string HexId(std::string_view bytes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_H_
