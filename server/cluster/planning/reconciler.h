// Pure functions that plan the meta leader's next steps towards the desired placement.
#ifndef SERVER_CLUSTER_PLANNING_RECONCILER_H_
#define SERVER_CLUSTER_PLANNING_RECONCILER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/meta_step.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/replacements.h"

namespace quorate {

// A partition whose placement cannot be fixed under the current node conditions.
struct BlockedPartition {
  std::string keyspace{};  // empty for the meta group
  uint32_t partition = 0;
  std::string why{};  // a message with the obstacle and its remedy
  friend bool operator==(const BlockedPartition&, const BlockedPartition&) = default;
};

struct ReconcilePlan {
  // The changes to propose. Empty if nothing needs doing or nothing can be done now.
  std::vector<internal::v1::ClusterCommand> steps{};
  std::vector<BlockedPartition> blocked{};  // in the state's order, without duplicates
  // True if there are no steps, but more disk space would allow some.
  bool disks_are_tight = false;
};

// All progress is in the cluster state, so a new meta leader continues where the old one stopped,
// and a change that is proposed twice is applied once. The priorities are:
//
//   1. Cancel a move if the incoming replica is lost or damaged and the outgoing one is healthier,
//      or if its destination is drained and the outgoing replica is healthy.
//   2. Rebuild damaged replicas (rebuilds.h).
//   3. Adjust the meta group's voters (meta_step.h).
//   4. Add and drop replicas, empty drained and replaced nodes, and improve zone spread
//      (replacements.h).
//   5. Balance replicas, and then leaders (balancing.h).
//   6. Rebuild replicas that have no room for a snapshot (rebuilds_for_space.h).
//
// Blocked work delays nothing else: a move begins only if it can complete (move_end.h), and a stuck
// move does not count against any node's limit. A move also needs disk space to begin
// (disk_capacities.h), but then continues regardless, so that fluctuating usage cancels nothing.
[[nodiscard]] ReconcilePlan PlanReconciliation(const internal::v1::ClusterState& state,
                                               const NodeObservations& observed);

[[nodiscard]] inline std::vector<internal::v1::ClusterCommand> NextSteps(
    const internal::v1::ClusterState& state, const NodeObservations& observed) {
  return PlanReconciliation(state, observed).steps;
}
[[nodiscard]] inline std::vector<BlockedPartition> HeldUp(const internal::v1::ClusterState& state,
                                                          const NodeObservations& observed) {
  return PlanReconciliation(state, observed).blocked;
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_RECONCILER_H_
