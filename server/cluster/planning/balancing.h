// Pure functions that decide when to balance, and which nodes and partitions take part.
#ifndef SERVER_CLUSTER_PLANNING_BALANCING_H_
#define SERVER_CLUSTER_PLANNING_BALANCING_H_

#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/replacements.h"
#include "server/placement/balance_planner.h"

namespace quorate {

// Returns the unavailable nodes that may be back soon: they are neither drained nor replaced, and
// either hold replicas or went lately. They keep their share of the load.
[[nodiscard]] std::vector<NodeId> AwaitedNodesOf(const internal::v1::ClusterState& state,
                                                 const NodeObservations& observed);

// Returns whether one of the replacements can begin.
[[nodiscard]] bool AnyCanBegin(const std::vector<Replacement>& replacements);

// Returns why balancing must begin no move now, or an empty string. It waits for replacements and
// for awaited nodes, because their moves would fill the emptier nodes anyway.
[[nodiscard]] std::string WhyNotBalancing(const internal::v1::ClusterState& state,
                                          const NodeObservations& observed,
                                          const std::vector<Replacement>& replacements);

// Returns what balancing would do, even if it is off or must wait. It leaves a partition alone that
// is pinned, has a replica that is unfit or must leave, or has too few or too many.
[[nodiscard]] BalancePlan BalancePlanFor(const internal::v1::ClusterState& state,
                                         const NodeObservations& observed,
                                         const DiskCapacities& disks);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_BALANCING_H_
