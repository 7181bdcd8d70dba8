// Finds partitions that would be spread better over zones with one of their replicas elsewhere.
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

// Asked about every partition of the cluster twice a second, and nearly all are as good as they can
// be: that is found out without trying nodes. Used by one call of the planner; one thread.
class SpreadCheck {
 public:
  // `tree` is that of `nodes`. `takes`, by node: whether it may get replicas. Those of the others
  // stay. No replica goes to a last resort of `takers` for the sake of zones.
  SpreadCheck(const std::vector<PlacementNode>& nodes, const ZoneTree& tree,
              const std::vector<bool>& takes, EligibleNodesBySize* takers);

  // Whether an exchange of one replica leaves the partition less uneven. Where none does it is as
  // even as it can be at all with those that stay: the unevenness is M-natural-convex
  // (replica_placer.h), and for such functions a local minimum is a global one.
  [[nodiscard]] bool CanBeBetter(const std::vector<NodeIndex>& owners, int64_t replica_bytes);

  // The replica to exchange so that the partition gets the best that one exchange can give; among
  // equal ones that on the fullest node. Where each exchange is such a one, their number is the
  // fewest that leads to a best spread (Minamikawa and Shioura, "Time bounds of basic steepest
  // descent algorithms for M-convex function minimization and related problems", 2021). Nothing:
  // no exchange betters it.
  [[nodiscard]] std::optional<NodeIndex> ToExchange(const std::vector<NodeIndex>& owners,
                                                    int64_t replica_bytes, const NodeLoads* loads);

 private:
  // The best spreads of so many replicas over the nodes of a tree.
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
  EligibleNodesBySize& takers_;
  // The nodes that take replicas, alone, and where each of all nodes is among them.
  std::vector<NodeIndex> place_among_taking_;
  const ZoneTree taking_tree_;
  ZoneUse use_;
  BestSpreads best_;
  BestSpreads best_of_taking_;
  // Of what is no best spread. By the replicas' zones and size, which is all that it depends on.
  std::map<std::vector<uint32_t>, bool> can_be_better_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_SPREAD_CHECK_H_
