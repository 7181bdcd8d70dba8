// Pure functions that plan moves to add or drop replicas, empty nodes and improve zone spread.
#ifndef SERVER_CLUSTER_PLANNING_REPLACEMENTS_H_
#define SERVER_CLUSTER_PLANNING_REPLACEMENTS_H_

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/placed_keyspaces.h"

namespace quorate {

// The next move for one partition.
struct Replacement {
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;
  // Nullopt if the partition has to wait.
  std::optional<internal::v1::BeginMove> begin{};
  std::set<NodeId> nodes{};  // the move's sources and destinations
  // Explains the wait. Empty if a move is in progress or would only have been an optimisation.
  std::string why_not{};
  // 0 if a replica is missing or unavailable, 1 if it still serves, 2 if it is only badly placed.
  int rank = 0;
  bool has_majority = false;  // most of its replicas are fit
  // How many replicas this move and the partition's later ones will copy.
  size_t copies = 0;
};

// Returns a destination for every replica on a drained node and every missing replica (whose source
// is node 0). Unavailable nodes are not used. An error names a partition that cannot be placed,
// unless it waits in another region than that of `node`, or for a read replica.
[[nodiscard]] absl::StatusOr<std::vector<ReplicaMove>> PlanMoves(
    const internal::v1::ClusterState& state, const NodeObservations& observed, NodeId node = {});

// Returns how many replicas to add at once to a partition with `has` of `wanted`, given `places`
// destinations. It avoids an even total below `wanted`: two voters are no safer than one.
[[nodiscard]] size_t AddedAtOnce(size_t has, size_t places, size_t wanted);

// Returns an entry for each partition that needs a move, most urgent first. Only moves that can
// complete are planned, so a waiting partition blocks no other. Each move fits on the disks when
// taken alone. The pointers are valid as long as the state.
[[nodiscard]] std::vector<Replacement> ReplacementsFor(const NodeConditions& nodes,
                                                       const ClusterNeeds& needs);
[[nodiscard]] inline std::vector<Replacement> ReplacementsFor(
    const internal::v1::ClusterState& state, const NodeObservations& observed) {
  const NodeConditions nodes(state, observed);
  return ReplacementsFor(nodes, NeedsOf(nodes, DiskCapacities(state, observed)));
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_REPLACEMENTS_H_
