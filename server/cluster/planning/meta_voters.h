// Pure functions that choose the nodes for the meta group's voters.
#ifndef SERVER_CLUSTER_PLANNING_META_VOTERS_H_
#define SERVER_CLUSTER_PLANNING_META_VOTERS_H_

#include <cstddef>
#include <set>
#include <vector>

#include "raft/types.h"
#include "server/placement/placement_node.h"

namespace quorate {

// Returns 5 for at least five nodes, 3 for at least three, and otherwise 1. An even number would
// tolerate no more failures than the odd number below it.
[[nodiscard]] size_t MetaVotersWanted(size_t nodes);

// The current voters and the candidates.
struct MetaNodes {
  std::vector<PlacementNode> voters{};
  std::vector<PlacementNode> leaving{};  // voters on drained nodes
  std::vector<PlacementNode> candidates{};
  std::set<NodeId> silent{};  // unreachable voters
  std::set<NodeId> full{};    // candidates with full disks, used as a last resort
};

struct MetaChange {
  std::vector<NodeId> comes{};
  std::vector<NodeId> leaves{};
  friend bool operator==(const MetaChange&, const MetaChange&) = default;
};

// Returns the next change towards `wanted` voters, which may be empty. Whichever node fails
// meanwhile, the change can either be cancelled or needs to wait for no node. It replaces one
// voter, adds two or removes two, so that the count stays odd. A leaving voter stays until it has a
// replacement. The priorities are:
//
//   1. Replace a leaving voter, unreachable ones first.
//   2. Remove surplus voters: unreachable ones first, then leaving ones.
//   3. Add missing voters.
//   4. Replace a voter if that improves the spread over zones.
//
// Ties add the candidate with the lowest id and remove the voter with the highest.
[[nodiscard]] MetaChange NextMetaChange(const MetaNodes& nodes, size_t wanted);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_META_VOTERS_H_
