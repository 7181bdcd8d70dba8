// Checks that the node's version and TLS mode are compatible with its stored cluster state.
#ifndef SERVER_CLUSTER_STARTUP_STORED_STATE_CHECK_H_
#define SERVER_CLUSTER_STARTUP_STORED_STATE_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// `node` is the record that it would announce. A FAILED_PRECONDITION error names the remedy.
[[nodiscard]] absl::Status CheckMatchesStoredState(const internal::v1::ClusterState& stored,
                                                   const kv::v1::Node& node,
                                                   const std::string& data_dir);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_STORED_STATE_CHECK_H_
