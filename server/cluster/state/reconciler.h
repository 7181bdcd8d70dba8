// What the meta leader should do next so that the cluster becomes what is wanted of it. Pure.
#ifndef SERVER_CLUSTER_STATE_RECONCILER_H_
#define SERVER_CLUSTER_STATE_RECONCILER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/meta_step.h"
#include "server/cluster/state/node_conditions.h"
#include "server/cluster/state/replacements.h"

namespace quorate {

// What cannot be mended while the nodes stand as they do.
struct BlockedPartition {
  std::string keyspace{};  // its name; empty: the cluster state itself
  uint32_t partition = 0;
  std::string why{};  // for people: what it waits for, and what helps
  friend bool operator==(const BlockedPartition&, const BlockedPartition&) = default;
};

struct ReconcilePlan {
  // The next changes to propose; none: nothing to do, or nothing can be done now.
  std::vector<internal::v1::ClusterCommand> steps{};
  std::vector<BlockedPartition> held_up{};  // as the state lists them, each once
  // There are no steps, and with more room on disks there would be.
  bool disks_are_tight = false;
};

// All that it goes by is in the state, so whoever leads the meta group next goes on where this one
// stopped, and a change proposed twice is done once. In this order:
//
//   moves that cannot end well are cancelled: the one that comes is gone or damaged, and more is
//   there of the one that would leave; or its node is drained, and the other one is there and
//   sound; damaged replicas are rebuilt (rebuilds.h); the meta group gets the voters that it
//   should have (meta_step.h); partitions get the replicas that they lack, drained nodes are
//   emptied, and what is badly spread over zones is spread better (replacements.h).
//
// What cannot be done holds up nothing else: no move begins that cannot end (move_end.h), and one
// that cannot go on any more counts for no node's share of moves. None begins that a disk has no
// room for (disk_capacities.h); one that is open goes on however full the disk gets, so figures
// that waver cancel nothing.
[[nodiscard]] ReconcilePlan LookAhead(const internal::v1::ClusterState& state,
                                      const NodeSights& sights);

// A part of it.
[[nodiscard]] inline std::vector<internal::v1::ClusterCommand> NextSteps(
    const internal::v1::ClusterState& state, const NodeSights& sights) {
  return LookAhead(state, sights).steps;
}
[[nodiscard]] inline std::vector<BlockedPartition> HeldUp(const internal::v1::ClusterState& state,
                                                          const NodeSights& sights) {
  return LookAhead(state, sights).held_up;
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_RECONCILER_H_
