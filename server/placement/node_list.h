#ifndef SERVER_PLACEMENT_NODE_LIST_H_
#define SERVER_PLACEMENT_NODE_LIST_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "server/placement/placement_node.h"

namespace quorate {

// A planner's nodes, sorted by id so that the input order cannot affect a plan. It is immutable.
class NodeList {
 public:
  explicit NodeList(std::vector<PlacementNode> nodes) : nodes_(std::move(nodes)) {
    std::sort(nodes_.begin(), nodes_.end(),
              [](const PlacementNode& a, const PlacementNode& b) { return a.node_id < b.node_id; });
  }

  [[nodiscard]] const std::vector<PlacementNode>& nodes() const { return nodes_; }
  [[nodiscard]] uint32_t size() const { return static_cast<uint32_t>(nodes_.size()); }
  [[nodiscard]] NodeId IdOf(NodeIndex index) const { return nodes_[index].node_id; }
  [[nodiscard]] std::optional<NodeIndex> IndexOf(NodeId node_id) const {
    const auto place =
        std::lower_bound(nodes_.begin(), nodes_.end(), node_id,
                         [](const PlacementNode& node, NodeId id) { return node.node_id < id; });
    if (place == nodes_.end() || place->node_id != node_id) {
      return std::nullopt;
    }
    return static_cast<NodeIndex>(place - nodes_.begin());
  }

 private:
  std::vector<PlacementNode> nodes_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_NODE_LIST_H_
