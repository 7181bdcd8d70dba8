#ifndef SERVER_PLACEMENT_SPREAD_CHECK_H_
#define SERVER_PLACEMENT_SPREAD_CHECK_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/placement/eligible_nodes.h"
#include "server/placement/node_loads.h"
#include "server/placement/spread_rule.h"
#include "server/placement/zone_tree.h"
#include "server/placement/zone_use.h"

namespace quorate {

// Finds partitions whose zone spread would improve by moving one replica. It checks every partition
// twice a second and nearly all are optimal, so it detects that case without trying nodes. It lives
// for one planner call and is not thread-safe.
class SpreadCheck {
 public:
  // `tree` must be built from `nodes`. `takes` says which nodes accept replicas; replicas on the
  // others never move. A better spread never justifies a DiskFit::kLastResort node.
  SpreadCheck(const std::vector<PlacementNode>& nodes, const ZoneTree& tree,
              const std::vector<bool>& takes, EligibleNodesBySize* eligible);

  // Returns true if moving one replica improves the spread. Otherwise the spread is optimal, given
  // the pinned replicas: the unevenness is M-natural-convex (replica_placer.h), so a local minimum
  // is global.
  [[nodiscard]] bool CanBeBetter(const std::vector<NodeIndex>& owners, int64_t replica_bytes);

  // Returns the replica whose move improves the spread most, or nothing if none does. Ties go to
  // the fullest node. Repeating this reaches an optimal spread in the fewest moves (Minamikawa and
  // Shioura, "Time bounds of basic steepest descent algorithms for M-convex function minimization
  // and related problems", 2021).
  [[nodiscard]] std::optional<NodeIndex> ToExchange(const std::vector<NodeIndex>& owners,
                                                    int64_t replica_bytes, const NodeLoads* loads);

 private:
  // The optimal spreads for one replica count and tree.
  struct BestSpread {
    SpreadRule rule;
    PartialSpread part;
    BestSpread(const ZoneTree& tree, size_t replicas)
        : rule(tree, static_cast<uint32_t>(replicas)), part(rule) {}
  };

  using BestSpreads = std::map<size_t, BestSpread>;  // by number of replicas

  static bool IsBest(const std::vector<NodeIndex>& owners, const ZoneTree& tree, BestSpreads* best);

  const ZoneTree& tree_;
  const std::vector<bool>& takes_;
  EligibleNodesBySize& eligible_;
  // Maps each node to its index in taking_tree_, which has only the nodes that accept replicas.
  std::vector<NodeIndex> place_among_taking_;
  const ZoneTree taking_tree_;
  ZoneUse use_;
  BestSpreads best_;
  BestSpreads best_of_taking_;
  // Caches CanBeBetter for imperfect spreads. It depends only on the replicas' zones and size.
  std::map<std::vector<uint32_t>, bool> can_be_better_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_SPREAD_CHECK_H_
