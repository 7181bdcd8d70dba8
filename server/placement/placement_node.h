// A node as placement sees it.
#ifndef SERVER_PLACEMENT_PLACEMENT_NODE_H_
#define SERVER_PLACEMENT_PLACEMENT_NODE_H_

#include <cstdint>
#include <string>

#include "raft/types.h"

namespace quorate {

struct PlacementNode {
  NodeId node_id{};
  // A path such as "region/zone/rack", the widest level first; may be empty.
  std::string zone{};
  // Share of the data relative to other nodes; 0 counts as 1.
  uint32_t weight = 1;
};

// A node's position in the NodeList of one planner call.
using NodeIndex = uint32_t;

}  // namespace quorate

#endif  // SERVER_PLACEMENT_PLACEMENT_NODE_H_
