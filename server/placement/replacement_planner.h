// Where the replicas go that partitions lack or have to give up, while all others stay.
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
  kTakes,   // keeps what it has, and may get replicas
  kKeeps,   // keeps what it has, gets none (away for long, a store failed)
  kLeaves,  // what it has shall go (drained, removed)
};

struct FleetNode {
  PlacementNode node{};
  NodeUse use = NodeUse::kTakes;
  NodeCapacity room{};  // beside what it has, and what is on its way there
};

enum class MoveReason : uint8_t {
  kLacks,   // the partition has fewer replicas than its keyspace wants
  kLeaves,  // the replica's node is one that kLeaves, or not in the list
  kSpread,  // the partition is spread better over zones with it
};

struct PlannedReplacement {
  ReplicaMove move{};
  MoveReason reason = MoveReason::kLacks;
  friend bool operator==(const PlannedReplacement&, const PlannedReplacement&) = default;
};

// A partition of which some replica has no place; what there is room for is in the plan.
struct Unplaced {
  uint64_t keyspace_id = 0;
  uint32_t partition = 0;
  std::string why{};  // for people
};

struct ReplacementPlan {
  std::vector<PlannedReplacement> mends;  // by keyspace and partition
  std::vector<Unplaced> unplaced;
};

// `keyspaces` as they lie, open moves taken as done. One mend for each replica that a partition
// lacks or that leaves. It goes where the partition, with the replicas that stay, is the least
// uneven over zones (spread_rule.h says what that means), among those nodes to one that it brings
// nearer to its bounds or leaves within them, among those to the least full one. A partition that
// lacks and loses nothing, but would be less uneven with one of its replicas elsewhere, gets that
// exchange; replicas on nodes that only keep theirs stay.
//
// Only nodes with room for the replica count as places. Each mend is held against that room alone:
// what is only planned takes none, or a move that cannot begin would keep it from one that can. So
// whoever begins several to one node adds them up, and leaves the rest to the next plan.
//
// So it may be carried out in any order, in parts, and planned anew at any time: while the nodes
// and their rooms stay as they are no replica moves twice, and it ends with an empty plan. Pure,
// and the order of `nodes` and `keyspaces` does not matter. Cheap where nothing is to be done.
[[nodiscard]] ReplacementPlan PlanMends(const std::vector<FleetNode>& nodes,
                                        const std::vector<PlacedKeyspace>& keyspaces);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_REPLACEMENT_PLANNER_H_
