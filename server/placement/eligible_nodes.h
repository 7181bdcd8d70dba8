#ifndef SERVER_PLACEMENT_ELIGIBLE_NODES_H_
#define SERVER_PLACEMENT_ELIGIBLE_NODES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "server/placement/node_capacity.h"

namespace quorate {

// The nodes that may receive a replica of a given size. Both vectors are indexed by NodeIndex.
struct EligibleNodes {
  std::vector<bool> with_space{};
  std::vector<bool> with_last_resorts{};  // the nodes with space, plus the last resorts
  // If true, a last resort beats the nodes with space when it gives a better zone spread.
  bool zones_first = false;
};

// Caches EligibleNodes by replica size. Partitions far outnumber nodes, so most sizes share a
// result. It lives for one planner call and is not thread-safe.
class EligibleNodesBySize {
 public:
  // Both vectors are indexed by node. `takes` says which nodes accept replicas, disk space aside.
  EligibleNodesBySize(std::vector<bool> takes, std::vector<NodeCapacity> capacities);

  // The result is valid as long as this object.
  [[nodiscard]] const EligibleNodes& Of(int64_t replica_bytes, bool in_need = false);
  // Returns a size class. Sizes of one class have the same eligible nodes.
  [[nodiscard]] uint32_t ClassOf(int64_t replica_bytes) const;

 private:
  const std::vector<bool> takes_;
  const std::vector<NodeCapacity> capacities_;
  std::vector<int64_t> limits_;  // the limits of all capacities, ascending
  std::map<std::pair<uint32_t, bool /*in need*/>, EligibleNodes> by_class_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_ELIGIBLE_NODES_H_
