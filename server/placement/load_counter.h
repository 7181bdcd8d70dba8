#ifndef SERVER_PLACEMENT_LOAD_COUNTER_H_
#define SERVER_PLACEMENT_LOAD_COUNTER_H_

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "server/placement/node_list.h"
#include "server/placement/node_loads.h"
#include "server/placement/planner.h"

namespace quorate {

// Counts the replicas of placed keyspaces by node, and computes the bounds for them. Replicas on
// other nodes are ignored. It lives for one planner call and is not thread-safe.
class LoadCounter {
 public:
  // `nodes` must outlive this object.
  explicit LoadCounter(const NodeList& nodes) : nodes_(nodes) {}

  // Returns the sums over these keyspaces.
  [[nodiscard]] HeldReplicas Of(const std::vector<const PlacedKeyspace*>& keyspaces);

 private:
  using CountsByRegion = std::map<std::string, PartitionCounts>;

  [[nodiscard]] std::vector<LoadBounds> BoundsOf(const CountsByRegion& counts) const;

  const NodeList& nodes_;
  std::map<CountsByRegion, std::vector<LoadBounds>> bounds_;  // many keyspaces are alike
};

[[nodiscard]] inline auto PlanOrder(const PlacedKeyspace& keyspace) {
  return std::tie(keyspace.keyspace_id, keyspace.of_read_replicas, keyspace.region);
}
// Returns pointers to the keyspaces in the order of PlanOrder, which makes plans reproducible.
[[nodiscard]] std::vector<const PlacedKeyspace*> SortedById(
    const std::vector<PlacedKeyspace>& keyspaces);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_LOAD_COUNTER_H_
