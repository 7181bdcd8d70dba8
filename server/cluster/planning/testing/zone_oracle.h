// How well a few nodes are spread over zones, found by trying all of them.
#ifndef SERVER_CLUSTER_PLANNING_TESTING_ZONE_ORACLE_H_
#define SERVER_CLUSTER_PLANNING_TESTING_ZONE_ORACLE_H_

#include <cstdint>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate::fakes {

// Goes by the paths alone, and knows nothing of the planner. A constant value; any thread.
class ZoneOracle {
 public:
  // Nodes by their ids, as bits: for at most 31 of them.
  using Nodes = uint32_t;
  // By level, the widest first: the sum of the squares of how many nodes are in each zone. Smaller
  // is better.
  using Unevenness = std::vector<int>;

  explicit ZoneOracle(const internal::v1::ClusterState& state);

  [[nodiscard]] static Nodes Of(NodeId node_id) { return Nodes{1} << node_id.value(); }
  [[nodiscard]] static int Count(Nodes nodes) { return __builtin_popcount(nodes); }

  [[nodiscard]] Unevenness Of(Nodes nodes) const;
  // The least uneven of all sets of `size` nodes that hold all of `stay`, and else some of `free`.
  // Where there are too few of these, of the largest sets.
  [[nodiscard]] Unevenness Best(Nodes stay, Nodes free, int size) const;

 private:
  std::vector<std::vector<Nodes>> levels_;  // the zones of each
};

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_PLANNING_TESTING_ZONE_ORACLE_H_
