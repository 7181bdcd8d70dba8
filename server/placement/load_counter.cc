#include "server/placement/load_counter.h"

#include <algorithm>

namespace quorate {

HeldReplicas LoadCounter::Of(const std::vector<const PlacedKeyspace*>& keyspaces) {
  HeldReplicas held{.replicas = std::vector<uint64_t>(nodes_.size())};
  CountsByRegion counts;
  for (const PlacedKeyspace* keyspace : keyspaces) {
    counts[keyspace->region][keyspace->replicas] += keyspace->partitions.size();
    for (const PartitionOwners& owners : keyspace->partitions) {
      for (const NodeId owner : owners) {
        if (const auto index = nodes_.IndexOf(owner)) {
          ++held.replicas[*index];
        }
      }
    }
  }
  std::vector<LoadBounds>& bounds = bounds_[counts];
  if (bounds.empty()) {
    bounds = BoundsOf(counts);
  }
  held.bounds = bounds;
  return held;
}

std::vector<LoadBounds> LoadCounter::BoundsOf(const CountsByRegion& counts) const {
  std::vector<LoadBounds> bounds(nodes_.size());
  for (const auto& [region, wanted] : counts) {
    std::vector<PlacementNode> nodes = nodes_.nodes();
    std::erase_if(nodes, [&name = region](const PlacementNode& node) { return !node.IsIn(name); });
    PartitionCounts possible;
    for (const auto& [replicas, partitions] : wanted) {
      possible[std::min(replicas, static_cast<uint32_t>(nodes.size()))] += partitions;
    }
    const std::vector<LoadBounds> shares = ComputeLoadBounds(nodes, possible);
    for (size_t i = 0; i < nodes.size(); ++i) {
      LoadBounds& sum = bounds[*nodes_.IndexOf(nodes[i].node_id)];
      sum.fair_share += shares[i].fair_share;
      sum.leader_share += shares[i].leader_share;
      sum.share_by_weight += shares[i].share_by_weight;
      sum.least = LeastFor(sum.fair_share);
      sum.most = MostFor(sum.fair_share);
    }
  }
  return bounds;
}

std::vector<const PlacedKeyspace*> SortedById(const std::vector<PlacedKeyspace>& keyspaces) {
  std::vector<const PlacedKeyspace*> sorted;
  sorted.reserve(keyspaces.size());
  for (const PlacedKeyspace& keyspace : keyspaces) {
    sorted.push_back(&keyspace);
  }
  std::ranges::sort(sorted, {}, [](const PlacedKeyspace* each) { return PlanOrder(*each); });
  return sorted;
}

}  // namespace quorate
