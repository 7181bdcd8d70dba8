#ifndef SERVER_PLACEMENT_SPREAD_RULE_H_
#define SERVER_PLACEMENT_SPREAD_RULE_H_

#include <cstdint>
#include <vector>

#include "server/placement/zone_tree.h"

namespace quorate {

// Defines the optimal spreads of one partition's replicas over a zone tree. Replicas go on distinct
// nodes, as evenly as possible over the top level, then over the next, and so on. A level's
// *unevenness* is the sum of the squares of its zones' replica counts.
//
// A sum of convex functions over a laminar family is M-natural-convex (Murota, "Discrete Convex
// Analysis", 2003, chapter 6). So a greedy choice is optimal, and the optimal spreads are exactly
// the node sets that give every vertex between Least and Most replicas, which differ by at most
// one. They are the bases of a matroid, so a partial spread can be completed in any order.
//
// It is immutable. The tree must outlive it.
class SpreadRule {
 public:
  // `replicas` must not exceed the tree's number of nodes.
  SpreadRule(const ZoneTree& tree, uint32_t replicas);

  [[nodiscard]] uint32_t replicas() const { return replicas_; }
  [[nodiscard]] uint32_t Least(ZoneTree::VertexIndex vertex) const { return least_[vertex]; }
  [[nodiscard]] uint32_t Most(ZoneTree::VertexIndex vertex) const { return most_[vertex]; }

  // Returns each node's share of one partition, between 0 and 1 and summing to replicas(). Shares
  // follow weight as far as the spread allows; any excess goes to the other nodes by weight.
  [[nodiscard]] std::vector<double> FairShares() const;

 private:
  friend class PartialSpread;
  using Marginal = std::vector<uint32_t>;

  [[nodiscard]] std::vector<std::vector<Marginal>> SortedMarginals() const;
  [[nodiscard]] double Response(ZoneTree::VertexIndex vertex, double level) const;

  const ZoneTree& tree_;
  uint32_t replicas_;
  std::vector<uint32_t> least_;  // by vertex
  std::vector<uint32_t> most_;
  std::vector<uint32_t> base_;  // the sum of least_ over a vertex's children
};

// A partition's owners while they are being chosen: a subset of some best spread. One thread.
class PartialSpread {
 public:
  explicit PartialSpread(const SpreadRule& rule) : rule_(rule), used_(rule.base_) {}

  // Returns true if `node` is new to the set, and the set with it is still part of a best spread.
  [[nodiscard]] bool CanAdd(NodeIndex node) const;
  void Add(NodeIndex node);  // requires CanAdd(node)
  void Clear();
  [[nodiscard]] const std::vector<NodeIndex>& owners() const { return owners_; }
  [[nodiscard]] bool complete() const { return owners_.size() == rule_.replicas(); }

 private:
  const SpreadRule& rule_;
  std::vector<NodeIndex> owners_;
  // By vertex: replicas that its children have or still must get.
  std::vector<uint32_t> used_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_SPREAD_RULE_H_
