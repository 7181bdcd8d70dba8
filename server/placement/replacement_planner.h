// Places the replicas that are missing or must move, and leaves all others where they are.
#ifndef SERVER_PLACEMENT_REPLACEMENT_PLANNER_H_
#define SERVER_PLACEMENT_REPLACEMENT_PLANNER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/placement/node_capacity.h"
#include "server/placement/placement_node.h"
#include "server/placement/planner.h"

namespace quorate {

enum class NodeUse : uint8_t {
  kTakes,   // keeps its replicas and accepts new ones
  kKeeps,   // keeps its replicas but gets no new ones (long down, or a store failed)
  kLeaves,  // must give up its replicas (drained or removed)
};

struct FleetNode {
  PlacementNode node{};
  NodeUse use = NodeUse::kTakes;
  NodeCapacity capacity{};  // what is left after its current and incoming replicas
  bool sheds = false;       // its disk is so full that balancing moves a replica away
};

enum class MoveReason : uint8_t {
  kLacks,    // the partition has fewer replicas than its keyspace wants
  kLeaves,   // the replica's node is leaving, or is not in the list
  kSpread,   // the move improves the partition's zone spread
  kSurplus,  // the partition has more replicas than its keyspace wants, and drops this one
};

struct PlannedReplacement {
  ReplicaMove move{};
  MoveReason reason = MoveReason::kLacks;
  friend bool operator==(const PlannedReplacement&, const PlannedReplacement&) = default;
};

// A partition with a replica that no node can take. Its other replicas are still planned.
struct Unplaced {
  uint64_t keyspace_id = 0;
  uint32_t partition = 0;
  std::string why{};     // the explanation for the operator
  std::string region{};  // as in PlacedKeyspace
  bool of_read_replica = false;
};

struct ReplacementPlan {
  std::vector<PlannedReplacement> replacements;  // sorted by keyspace, region and partition
  std::vector<Unplaced> unplaced;
};

// Plans one replacement for each missing or leaving replica. `keyspaces` must show unfinished moves
// as done. The target is chosen by zone spread, given the replicas that stay (spread_rule.h), then
// by load bounds, then by fullness. A complete partition gets one move if that improves its spread,
// but replicas on NodeUse::kKeeps nodes never move. A partition with too many replicas only drops
// the surplus: unfit replicas first, then leaving ones, then by spread, then by load.
//
// A target must have disk space for the replica. Each replacement is checked alone and reserves
// nothing, or a move that cannot start would block one that can. A caller that starts several moves
// to one node must add up their sizes, and leave the excess to the next plan.
//
// The plan may be executed partly and in any order, and recomputed at any time. While nodes and
// capacities do not change, no replica moves twice and the plan eventually becomes empty. The
// function is pure, ignores the order of its inputs, and is cheap if there is nothing to do.
[[nodiscard]] ReplacementPlan PlanReplacements(const std::vector<FleetNode>& nodes,
                                               const std::vector<PlacedKeyspace>& keyspaces);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_REPLACEMENT_PLANNER_H_
