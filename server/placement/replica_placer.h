#ifndef SERVER_PLACEMENT_REPLICA_PLACER_H_
#define SERVER_PLACEMENT_REPLICA_PLACER_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "server/placement/eligible_nodes.h"
#include "server/placement/node_loads.h"
#include "server/placement/zone_tree.h"
#include "server/placement/zone_use.h"

namespace quorate {

// A partition's owners, distinct; the first `staying` of them were there before.
struct CompletedPartition {
  std::vector<NodeIndex> owners{};
  size_t staying = 0;
  const EligibleNodes* eligible = nullptr;  // never null
};

// Chooses nodes for a keyspace's missing replicas. Both planners use it, since a new keyspace lacks
// all its replicas. Each partition gets the best zone spread possible with the replicas that stay;
// load only breaks ties.
//
// The unevenness of a spread, a sum of convex functions over the zone tree, is M-natural-convex
// (Murota, "Discrete Convex Analysis", 2003, chapter 6), even with some replicas pinned and some
// nodes excluded. So greedily taking the node that adds the least is optimal, however ties are
// broken. The optimal completions are also the bases of a matroid, so loads are as close to their
// bounds as possible once no chain of exchanges between optimal completions improves them.
//
// It lives for one planner call and is not thread-safe.
class ReplicaPlacer {
 public:
  // `takes` says which nodes accept replicas. `work_left` is a shared budget: the number of
  // exchanges that chain searches may still examine.
  ReplicaPlacer(const ZoneTree& tree, const std::vector<bool>& takes, NodeLoads* loads,
                uint64_t* work_left)
      : tree_(tree),
        takes_(takes),
        loads_(*loads),
        work_left_(*work_left),
        use_(tree),
        placed_on_(takes.size()) {}

  // Each call returns the node that wins the next tie.
  using Preference = std::function<NodeIndex()>;
  // Places `count` more replicas of a partition, or fewer if nodes run out. The loads must already
  // include `staying`. `eligible` must be a subset of `takes` and outlive this object.
  void Complete(std::vector<NodeIndex> staying, size_t count, const EligibleNodes& eligible,
                const Preference& preference);
  // Exchanges newly placed replicas until no node can be brought nearer to its bounds.
  void Balance();

  // In the order of the calls of Complete().
  [[nodiscard]] const std::vector<CompletedPartition>& partitions() const { return partitions_; }

 private:
  struct Exchange {
    uint32_t partition;
    NodeIndex from;
    NodeIndex to;
  };

  [[nodiscard]] bool IsAllowed(const Exchange& exchange) const;
  void Apply(const Exchange& exchange);
  bool Relieve(NodeIndex node);
  bool Supply(NodeIndex node);
  // Returns the shortest chain of exchanges from one of `starts` to a goal, in reverse order.
  [[nodiscard]] std::vector<Exchange> FindChain(const std::vector<NodeIndex>& starts,
                                                const std::function<bool(NodeIndex)>& is_goal);
  bool ApplyChain(const std::vector<Exchange>& chain);

  const ZoneTree& tree_;
  const std::vector<bool>& takes_;
  NodeLoads& loads_;
  uint64_t& work_left_;
  ZoneUse use_;  // of the partition that is being completed; else empty
  std::vector<CompletedPartition> partitions_;
  std::vector<std::vector<uint32_t>> placed_on_;  // by node: partitions with a new replica there
};

// Returns the node in `takes` that gives the best zone spread and has no replica of the partition
// yet, or takes.size() if there is none. Ties are broken by `loads`, unless null, and then by the
// first index from `preferred` on.
[[nodiscard]] NodeIndex BestPlace(const ZoneUse& use, const std::vector<bool>& takes,
                                  const NodeLoads* loads, NodeIndex preferred);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_REPLICA_PLACER_H_
