#ifndef SERVER_CLUSTER_CONTROLLERS_PLAN_KEYSPACE_H_
#define SERVER_CLUSTER_CONTROLLERS_PLAN_KEYSPACE_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "kv/v1/placement.pb.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Places a new keyspace with a complete policy on the view's nodes, leaving its ids unassigned.
// Returns INVALID_FIELD if the cluster or a region has fewer nodes than replicas.
// - Drained nodes get no replicas. Dead nodes and failed stores do only if too few nodes are live.
// - A node that just joined counts as live. So does a single node that has been silent for under a
//   minute, unless partitions need all their replicas.
// - A full node gets replicas only for zone spread or for lack of others (disk_capacities.h).
[[nodiscard]] absl::StatusOr<kv::v1::Keyspace> PlanNewKeyspace(
    const ClusterView& view, const Liveness& liveness, MonotonicTime now, const std::string& name,
    const kv::v1::KeyspacePolicy& policy);

// Returns the command that creates `wanted`, which has a name and a complete policy, or nullopt if
// it exists already.
[[nodiscard]] absl::StatusOr<std::optional<internal::v1::ClusterCommand>> PlanCreation(
    const ClusterView& view, const Liveness& liveness, MonotonicTime now, kv::v1::Keyspace wanted);

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_PLAN_KEYSPACE_H_
