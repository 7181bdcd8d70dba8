// A node as placement sees it.
#ifndef SERVER_PLACEMENT_PLACEMENT_NODE_H_
#define SERVER_PLACEMENT_PLACEMENT_NODE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "raft/types.h"

namespace quorate {

struct PlacementNode {
  NodeId node_id{};
  // A path such as "region/zone/rack", the widest level first; may be empty.
  std::string zone{};
  // Share of the data relative to other nodes; 0 counts as 1.
  uint32_t weight = 1;

  // The region is the zone's first level. Every node is in the empty one.
  [[nodiscard]] bool IsIn(std::string_view region) const {
    return region.empty() || std::string_view(zone).substr(0, zone.find('/')) == region;
  }
};

// A node's position in the NodeList of one planner call.
using NodeIndex = uint32_t;

}  // namespace quorate

#endif  // SERVER_PLACEMENT_PLACEMENT_NODE_H_
