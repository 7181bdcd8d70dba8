#ifndef SERVER_PLACEMENT_ZONE_TREE_H_
#define SERVER_PLACEMENT_ZONE_TREE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/placement/placement_node.h"

namespace quorate {

// The nodes' zone paths as an immutable tree: cluster, regions, zones and so on, with the nodes as
// leaves. All leaves have the same depth. Shorter paths are padded with an unnamed zone, so nodes
// that omit a level count as sharing a zone.
class ZoneTree {
 public:
  using VertexIndex = uint32_t;
  static constexpr VertexIndex kRoot = 0;

  struct Vertex {
    VertexIndex parent = kRoot;
    std::vector<VertexIndex> children{};
    double weight = 0;  // of all nodes below
    uint32_t nodes = 0;
    std::string path{};  // the zone's path; a leaf has its parent's
  };

  explicit ZoneTree(const std::vector<PlacementNode>& nodes);

  // A parent comes before its children.
  [[nodiscard]] const std::vector<Vertex>& vertices() const { return vertices_; }
  [[nodiscard]] size_t node_count() const { return leaves_.size(); }
  // Returns the number of edges between the root and any leaf.
  [[nodiscard]] size_t height() const { return height_; }
  // Returns the vertex `step` levels above a node's leaf. `step` must be below height().
  [[nodiscard]] VertexIndex Above(NodeIndex node, size_t step) const {
    return above_[node * height_ + step];
  }
  [[nodiscard]] VertexIndex leaf(NodeIndex node) const { return leaves_[node]; }

 private:
  std::vector<Vertex> vertices_;
  std::vector<VertexIndex> leaves_;  // by node
  std::vector<VertexIndex> above_;   // node × height + step
  size_t height_ = 1;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_ZONE_TREE_H_
