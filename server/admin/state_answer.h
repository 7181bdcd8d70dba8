#ifndef SERVER_ADMIN_STATE_ANSWER_H_
#define SERVER_ADMIN_STATE_ANSWER_H_

#include "kv/v1/admin.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"

namespace quorate {

// Builds the GetClusterState response, except for the time. The cost depends on what is requested,
// and the response never exceeds the whole state. This is thread-safe.
[[nodiscard]] kv::v1::GetClusterStateResponse StateAnswerOf(
    const ClusterView& view, const ReplicaHost& host,
    const kv::v1::GetClusterStateRequest& request);

}  // namespace quorate

#endif  // SERVER_ADMIN_STATE_ANSWER_H_
