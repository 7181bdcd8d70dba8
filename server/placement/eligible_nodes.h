// Which nodes may get a replica of a certain size.
#ifndef SERVER_PLACEMENT_ELIGIBLE_NODES_H_
#define SERVER_PLACEMENT_ELIGIBLE_NODES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "server/placement/node_capacity.h"

namespace quorate {

// Both by node.
struct EligibleNodes {
  std::vector<bool> with_room{};
  std::vector<bool> at_all{};  // those, and the last resorts
  // A last resort is taken also where it is better for the spread over zones than all with room.
  bool zones_first = false;
};

// There are many more partitions than nodes, and so most sizes have the same takers. Used by one
// call of a planner; one thread.
class EligibleNodesBySize {
 public:
  // Both by node. `takes`: whether it may get replicas, were there room.
  EligibleNodesBySize(std::vector<bool> takes, std::vector<NodeCapacity> rooms);

  // Lives as long as this does.
  [[nodiscard]] const EligibleNodes& Of(int64_t replica_bytes, bool in_need = false);
  // Sizes with the same number have the same takers.
  [[nodiscard]] uint32_t ClassOf(int64_t replica_bytes) const;

 private:
  const std::vector<bool> takes_;
  const std::vector<NodeCapacity> rooms_;
  std::vector<int64_t> limits_;  // of all rooms, ascending
  std::map<std::pair<uint32_t, bool /*in need*/>, EligibleNodes> by_class_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_ELIGIBLE_NODES_H_
