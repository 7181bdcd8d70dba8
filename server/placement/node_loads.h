#ifndef SERVER_PLACEMENT_NODE_LOADS_H_
#define SERVER_PLACEMENT_NODE_LOADS_H_

#include <array>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include "server/placement/load_bounds.h"

namespace quorate {

// Each node's replica count and the bounds for it.
struct HeldReplicas {
  std::vector<LoadBounds> bounds{};
  std::vector<uint64_t> replicas{};
};

// Tracks two replica counts per node: for the keyspace being placed, and for all keyspaces
// including that one. The first has priority. It lives for one planner call; not thread-safe.
class NodeLoads {
 public:
  // The change in the sum of the nodes' squared distances from their bounds: first for this
  // keyspace, then for all. Squaring spreads an unavoidable excess evenly.
  using Strain = std::array<int64_t, 2>;

  explicit NodeLoads(HeldReplicas all) : of_all_(std::move(all)) {}

  // Switches to another keyspace, whose existing replicas must already be in the overall counts.
  void BeginKeyspace(HeldReplicas own);
  void Add(NodeIndex node) { Change(node, 1); }
  void Remove(NodeIndex node) { Change(node, -1); }

  // These two cover all keyspaces.
  [[nodiscard]] uint64_t load(NodeIndex node) const { return of_all_.replicas[node]; }
  [[nodiscard]] const std::vector<LoadBounds>& bounds() const { return of_all_.bounds; }

  [[nodiscard]] Strain OfOneMore(NodeIndex node) const { return more_[node].strain; }
  [[nodiscard]] Strain OfOneLess(NodeIndex node) const;
  [[nodiscard]] Strain OfMove(NodeIndex from, NodeIndex to) const;
  // Returns true if moving a replica lowers the strain.
  [[nodiscard]] bool Helps(NodeIndex from, NodeIndex to) const {
    return OfMove(from, to) < Strain{};
  }
  // Returns true if `a` is the better node for another replica: by strain, then by fullness.
  [[nodiscard]] bool Prefers(NodeIndex a, NodeIndex b) const { return more_[a] < more_[b]; }
  // The same for the node to take a replica from.
  [[nodiscard]] bool PrefersToGive(NodeIndex a, NodeIndex b) const {
    return std::pair(OfOneLess(a), -more_[a].fullness) <
           std::pair(OfOneLess(b), -more_[b].fullness);
  }

 private:
  // The cost of adding one replica to a node.
  struct WithOneMore {
    Strain strain{};
    double fullness = 0;  // of all keyspaces
    friend bool operator<(const WithOneMore& a, const WithOneMore& b) {
      return std::tie(a.strain, a.fullness) < std::tie(b.strain, b.fullness);
    }
  };

  void Change(NodeIndex node, int64_t by);
  void Update(NodeIndex node);

  HeldReplicas own_;
  HeldReplicas of_all_;
  std::vector<WithOneMore> more_;  // cached per node, as it is read far more often than changed
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_NODE_LOADS_H_
