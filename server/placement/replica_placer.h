// Chooses nodes for the replicas of a keyspace that have none, beside those that stay.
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
  const EligibleNodes* takers = nullptr;  // never null
};

// Both planners are made of it: a new keyspace is one that lacks all of its replicas. Each
// partition is completed so that it is the least uneven over zones that it can be with what stays;
// loads choose among such completions only.
//
// The unevenness, a sum of convex functions over a tree of zones, is M-natural-convex (Murota,
// "Discrete Convex Analysis", 2003, chapter 6), and still is with some replicas pinned and some
// nodes left out. Two things follow. Taking the place that adds the least, again and again, ends in
// a best completion, whichever of equal places is taken. And the best completions are the bases of
// a matroid, so loads are as near to their bounds as they can be once no chain of exchanges, each
// from one best completion to another, brings them nearer.
//
// Used by one call of a planner; one thread.
class ReplicaPlacer {
 public:
  // `takes`, by node: whether it may get replicas. `work_left`: exchanges that searches for chains
  // may still look at, all users of it together.
  ReplicaPlacer(const ZoneTree& tree, const std::vector<bool>& takes, NodeLoads* loads,
                uint64_t* work_left)
      : tree_(tree),
        takes_(takes),
        loads_(*loads),
        work_left_(*work_left),
        use_(tree),
        placed_on_(takes.size()) {}

  // Each call names the node that would be taken among equally good ones.
  using Preference = std::function<NodeIndex()>;
  // Up to `count` more replicas of a partition, fewer if there are no nodes for them. `staying` are
  // counted in the loads already. `takers` are among `takes`, and outlive this.
  void Complete(std::vector<NodeIndex> staying, size_t count, const EligibleNodes& takers,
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
  // The shortest chain of exchanges that starts at one of `starts` and ends where `is_goal`, the
  // last one first.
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

// The node that takes replicas, has none of the partition's, and on which another one leaves it the
// least uneven; among those the one that the loads prefer (null: any), and among those the next one
// from `preferred` on. fleet size: there is none.
[[nodiscard]] NodeIndex BestPlace(const ZoneUse& use, const std::vector<bool>& takes,
                                  const NodeLoads* loads, NodeIndex preferred);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_REPLICA_PLACER_H_
