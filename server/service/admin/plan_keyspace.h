// Where a new keyspace's replicas go: the planner, asked with a cluster state.
#ifndef SERVER_SERVICE_ADMIN_PLAN_KEYSPACE_H_
#define SERVER_SERVICE_ADMIN_PLAN_KEYSPACE_H_

#include <string>

#include "absl/status/statusor.h"
#include "kv/v1/placement.pb.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A keyspace with this name and complete policy, placed on the view's nodes; the ids are left to
// the cluster state. Drained nodes get none, dead ones only where the live ones are too few for the
// replicas asked for; a node that just joined counts as live, and so does one that is silent alone
// and for less than a minute, if no partition needs all of its replicas. One whose store has failed
// counts as dead; one whose disk is full gets replicas only for the sake of zones, or where the
// others are too few (disk_capacities.h). INVALID_FIELD when there are fewer nodes than replicas.
[[nodiscard]] absl::StatusOr<kv::v1::Keyspace> PlanNewKeyspace(
    const ClusterView& view, const Liveness& liveness, MonotonicTime now, const std::string& name,
    const kv::v1::KeyspacePolicy& policy);

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_PLAN_KEYSPACE_H_
