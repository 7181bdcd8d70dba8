// Routes a request to its group, using one version of the cluster state.
#ifndef SERVER_SERVICE_ROUTING_H_
#define SERVER_SERVICE_ROUTING_H_

#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"

namespace quorate {

using SharedView = std::shared_ptr<const ClusterView>;

// Returns a pointer into the view, or KEYSPACE_NOT_FOUND.
[[nodiscard]] absl::StatusOr<const kv::v1::Keyspace*> RequireKeyspace(const ClusterView& view,
                                                                      std::string_view name);

// Fails with INVALID_FIELD for a Redis keyspace, where a native write would bypass the executor.
[[nodiscard]] absl::Status RequireNative(std::string_view field, const kv::v1::Keyspace& keyspace);

// RequireKeyspace and RequireNative, for a data request. It also fails with WRONG_CLUSTER, or with
// NOT_AVAILABLE_YET if the request needs a feature level that some node lacks.
[[nodiscard]] absl::StatusOr<const kv::v1::Keyspace*> KeyspaceOfRequest(
    const ClusterView& view, const kv::v1::RequestHeader& header);

// Returns the key's partition. Fails with STALE_EPOCH if the sender used an older placement, and
// with WRONG_NODE if this node has no replica. Both carry the placement and a node to try. Any node
// can serve a quorum keyspace.
[[nodiscard]] absl::StatusOr<const kv::v1::PartitionPlacement*> RouteKey(
    const ClusterView& view, const kv::v1::Keyspace& keyspace, const kv::v1::RequestHeader& header,
    std::string_view key);

// Returns the effective read mode.
[[nodiscard]] kv::v1::ReadMode ReadModeOf(const kv::v1::RequestHeader& header,
                                          const kv::v1::KeyspacePolicy& policy);

// A zero id gives an empty reference, and an unknown node has an empty address.
[[nodiscard]] kv::v1::NodeRef NodeRefOf(const ClusterView& view, NodeId node_id);

// Adds the leader's client address to an error that names the leader only by id.
[[nodiscard]] absl::Status WithLeaderAddress(const absl::Status& status, const ClusterView& view);

}  // namespace quorate

#endif  // SERVER_SERVICE_ROUTING_H_
