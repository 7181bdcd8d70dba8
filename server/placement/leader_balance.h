#ifndef SERVER_PLACEMENT_LEADER_BALANCE_H_
#define SERVER_PLACEMENT_LEADER_BALANCE_H_

#include <cstdint>
#include <vector>

#include "server/placement/load_bounds.h"
#include "server/placement/placement_node.h"

namespace quorate {

// Chooses each partition's leader among its owners. As far as the owners allow, each node leads its
// share of this keyspace, rounded up or down, and secondarily its share of all keyspaces. Balancing
// ends when no chain of transfers improves that. It lives for one planner call; not thread-safe.
class LeaderBalance {
 public:
  // `partitions` lists each partition's owners; Balance moves the leader to the front. `own` has
  // the bounds for this keyspace and `all` for all. `leads` counts each node's existing leaders.
  LeaderBalance(const std::vector<LoadBounds>& own, const std::vector<LoadBounds>& all,
                std::vector<uint64_t> leads, std::vector<std::vector<NodeIndex>>* partitions);

  void Balance();
  // Starts from the leaders that are at the front already. It changes none if each node leads its
  // share of this keyspace, and is within LeastFor and MostFor of its share of all. It stops
  // after `chains_max` chains, each of which improves the balance.
  void Rebalance(size_t chains_max);
  // Returns how many partitions of all keyspaces the node leads.
  [[nodiscard]] uint64_t leads(NodeIndex node) const { return leads_[node]; }

 private:
  struct Transfer {
    size_t partition;
    NodeIndex from;
    NodeIndex to;
  };

  // The imbalance that a node's last leadership adds. A transfer helps if one more leadership adds
  // less on the receiving node.
  struct Level {
    int64_t own;  // the distance from the node's share of this keyspace
    double all;   // the fraction of its share of all keyspaces
    [[nodiscard]] bool IsBelow(const Level& other) const;
  };

  [[nodiscard]] Level LevelOf(NodeIndex node, uint64_t more) const;
  void Choose(size_t partition, NodeIndex leader);
  void Improve(size_t chains_max);
  // Returns the lowest level of any node with one more leadership. Only nodes above it can improve.
  [[nodiscard]] Level EvenLevel() const;
  [[nodiscard]] std::vector<Transfer> FindChain(NodeIndex start) const;
  void Apply(const std::vector<Transfer>& chain);

  const std::vector<LoadBounds>& own_;
  const std::vector<LoadBounds>& all_;
  std::vector<uint64_t> leads_;  // by node
  std::vector<std::vector<NodeIndex>>* partitions_;
  std::vector<std::vector<uint32_t>> led_;  // by node
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_LEADER_BALANCE_H_
