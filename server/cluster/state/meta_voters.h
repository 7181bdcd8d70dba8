// Which nodes should hold the meta group's voters. Pure.
#ifndef SERVER_CLUSTER_STATE_META_VOTERS_H_
#define SERVER_CLUSTER_STATE_META_VOTERS_H_

#include <cstddef>
#include <set>
#include <vector>

#include "raft/types.h"
#include "server/placement/placement_node.h"

namespace quorate {

// How many, in a cluster of so many nodes: 1, from three nodes on 3, from five on 5. Always odd: an
// even number survives no more losses than the odd one below it.
[[nodiscard]] size_t MetaVotersWanted(size_t nodes);

// Who votes, and who could.
struct MetaNodes {
  std::vector<PlacementNode> voters{};
  std::vector<PlacementNode> leaving{};  // vote, on nodes that are to be emptied
  std::vector<PlacementNode> candidates{};
  std::set<NodeId> silent{};  // of those that vote
  std::set<NodeId> full{};    // candidates that come only where no other one is left
};

struct MetaChange {
  std::vector<NodeId> comes{};
  std::vector<NodeId> leaves{};
  friend bool operator==(const MetaChange&, const MetaChange&) = default;
};

// The next change towards `wanted` voters; empty: none. Each is one that can be cancelled or that
// waits for nobody, whoever is lost meanwhile: one voter takes the place of another, or two come,
// or two leave, so that the number stays odd. Whoever is leaving stays until there is somebody in
// its place. In this order:
//
//   one that is leaving, silent ones first, gives its place to a candidate;
//   voters that are too many leave: silent ones, then those that were to leave anyway;
//   voters that are missing come;
//   a voter gives its place to a candidate with which the spread over zones is more even.
//
// At a tie candidates with a low id come, and voters with a high one go.
[[nodiscard]] MetaChange NextMetaChange(const MetaNodes& nodes, size_t wanted);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_META_VOTERS_H_
