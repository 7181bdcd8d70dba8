// Whether a node may start on the cluster state that its folder holds.
#ifndef SERVER_CLUSTER_STARTUP_STORED_STATE_CHECK_H_
#define SERVER_CLUSTER_STARTUP_STORED_STATE_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// `node`: what it would announce. FAILED_PRECONDITION says with what to start instead.
[[nodiscard]] absl::Status CheckMatchesStoredState(const internal::v1::ClusterState& stored,
                                                   const kv::v1::Node& node,
                                                   const std::string& folder);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_STORED_STATE_CHECK_H_
