// Evens out the replicas and leaders of keyspaces that are already placed.
#ifndef SERVER_PLACEMENT_BALANCE_PLANNER_H_
#define SERVER_PLACEMENT_BALANCE_PLANNER_H_

#include <cstddef>
#include <vector>

#include "server/placement/planned_load.h"
#include "server/placement/planner.h"
#include "server/placement/replacement_planner.h"

namespace quorate {

// A plan ends at this many moves, which bounds its processor time. The next plan goes on.
inline constexpr size_t kBalanceMovesMax = 4096;
// Each change of a leader is a new cluster state for all nodes, so a plan has only about this many.
inline constexpr size_t kLeaderChangesMax = 64;

struct BalancePlan {
  // The moves that may begin now. Each helps by itself, and so do several that share no node.
  std::vector<ReplicaMove> ready;
  // The number of moves until nothing is left to improve, including the ready ones.
  size_t moves = 0;
  // Leaderships to pass on now. They help together, but maybe not singly. They are planned only
  // when no replica moves.
  std::vector<ReplicaMove> leaders;
  size_t leader_changes = 0;  // like `moves`
  // The loads before the plan, by node id. Only keyspaces with leaders count for leaders.
  std::vector<PlannedLoad> loads;
};

// Plans three kinds of moves, and only those of the first kind that it finds are ready:
//
//   1. A node that sheds gives away its largest replica that fits elsewhere.
//   2. Moves that bring nodes nearer to their bounds for one keyspace (load_bounds.h).
//   3. Moves that do so for all keyspaces together, and keep the bounds for each.
//
// No move worsens a partition's zone spread, or goes to a disk without space. Each of the last two
// kinds lowers the strain (node_loads.h), a whole number that is never negative, so balancing ends
// however little of each plan is carried out. Within the bounds nothing moves.
//
// `nodes` share the load, whatever their `use`. `keyspaces` must show unfinished moves as done, and
// a partition with a replica on any other node must be fixed. The function is pure.
[[nodiscard]] BalancePlan PlanBalance(std::vector<FleetNode> nodes,
                                      std::vector<PlacedKeyspace> keyspaces);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_BALANCE_PLANNER_H_
