#include "server/placement/load_counter.h"

#include <algorithm>

namespace quorate {

HeldReplicas LoadCounter::Of(const std::vector<const PlacedKeyspace*>& keyspaces) {
  HeldReplicas held{.replicas = std::vector<uint64_t>(nodes_.size())};
  PartitionCounts counts;
  for (const PlacedKeyspace* keyspace : keyspaces) {
    counts[std::min(keyspace->replicas, nodes_.size())] += keyspace->partitions.size();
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
    bounds = ComputeLoadBounds(nodes_.nodes(), counts);
  }
  held.bounds = bounds;
  return held;
}

std::vector<const PlacedKeyspace*> SortedById(const std::vector<PlacedKeyspace>& keyspaces) {
  std::vector<const PlacedKeyspace*> sorted;
  sorted.reserve(keyspaces.size());
  for (const PlacedKeyspace& keyspace : keyspaces) {
    sorted.push_back(&keyspace);
  }
  std::ranges::sort(sorted, {}, &PlacedKeyspace::keyspace_id);
  return sorted;
}

}  // namespace quorate
