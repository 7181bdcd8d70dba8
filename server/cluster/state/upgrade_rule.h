// What a cluster does with nodes and data of releases before kOldestRelease (feature_level.h).
//
// Such a cluster is upgraded by a full stop. Its nodes then announce their new level, and no
// request is served and no command of a keyspace is logged until the cluster state holds that level
// for all of them. Only from then on does an older build refuse to start on their directories.
// Before, it could be started again, and would meet records that it misreads.
#ifndef SERVER_CLUSTER_STATE_UPGRADE_RULE_H_
#define SERVER_CLUSTER_STATE_UPGRADE_RULE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// Returns the error for requests to a cluster that is below `level`. It names the nodes that are
// behind, and says what to do. Its reason is NO_LEADER, so that clients wait and try other nodes.
[[nodiscard]] absl::Status AwaitsUpgrade(const internal::v1::ClusterState& state, uint32_t level);

// Returns whether the command may be needed to reach the level: a node's announcement, or a step of
// giving up nodes that are lost.
[[nodiscard]] bool HelpsUpgrade(const internal::v1::ClusterCommand& command);

// Returns why a peer of an older release is refused, for the logs of both nodes.
[[nodiscard]] std::string OlderPeerRefusal();

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_UPGRADE_RULE_H_
