// A pure function that answers Admin.WhatIf.
#ifndef SERVER_ADMIN_WHAT_IF_H_
#define SERVER_ADMIN_WHAT_IF_H_

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

// Predicts the state after the requested nodes have stopped for good, along with those that are
// unavailable now. A partition with an open move counts as serving only if both its old and its new
// replicas would. Fails with INVALID_FIELD for an unknown node or zone.
[[nodiscard]] absl::StatusOr<kv::v1::WhatIfResponse> WhatIf(const internal::v1::ClusterState& state,
                                                            NodeObservations observed,
                                                            const kv::v1::WhatIfRequest& request);

}  // namespace quorate

#endif  // SERVER_ADMIN_WHAT_IF_H_
