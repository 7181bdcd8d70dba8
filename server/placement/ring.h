#ifndef SERVER_PLACEMENT_RING_H_
#define SERVER_PLACEMENT_RING_H_

#include <cstdint>
#include <vector>

#include "raft/types.h"
#include "server/placement/placement_node.h"

namespace quorate {

// An immutable consistent-hash ring (Karger et al., STOC 1997; virtual nodes as in Dynamo, SOSP
// 2007). A node has 64 tokens per unit of weight, at positions that depend only on its id. So a
// joining node takes ranges evenly from all others, and nothing moves between them.
class Ring {
 public:
  static constexpr uint32_t kTokensPerWeight = 64;

  // Node ids are distinct.
  explicit Ring(const std::vector<PlacementNode>& nodes);

  // Ids of all nodes, in the order in which a clockwise walk from `hash` meets each for the first
  // time. Starts at the first token at or after `hash`.
  [[nodiscard]] std::vector<NodeId> WalkFrom(uint64_t hash) const;

  // Iterates token by token, for callers that need only a few nodes. The ring must outlive it.
  class Walk {
   public:
    Walk(const Ring& ring, uint64_t hash);
    // Returns the next token's node, which may repeat. The ring must not be empty.
    [[nodiscard]] NodeId Next();

   private:
    const Ring& ring_;
    size_t at_;
  };

 private:
  struct Token {
    uint64_t hash;
    NodeId node_id;
    friend auto operator<=>(const Token&, const Token&) = default;
  };

  std::vector<Token> tokens_;  // ascending
  size_t node_count_;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_RING_H_
