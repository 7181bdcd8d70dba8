// What the partitions of keyspaces need: replicas that they lack, or have on drained nodes, or that
// would be better spread over zones elsewhere. Pure.
#ifndef SERVER_CLUSTER_STATE_REPLACEMENTS_H_
#define SERVER_CLUSTER_STATE_REPLACEMENTS_H_

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/disk_capacities.h"
#include "server/cluster/state/node_conditions.h"
#include "server/placement/planner.h"

namespace quorate {

// One partition's.
struct Replacement {
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;
  // Nothing: it has to wait.
  std::optional<internal::v1::BeginMove> begin{};
  std::set<NodeId> nodes{};  // that give or take a replica by it
  // Then, for people. Empty: it is under way, or would only have been better so.
  std::string why_not{};
  // 0: what is lost for now; 1: what goes on serving meanwhile; 2: what is only badly spread.
  int rank = 0;
};

// Where a partition's replicas will be once an open move is through.
[[nodiscard]] PartitionOwners OwnersInTheEnd(const kv::v1::PartitionPlacement& placement);

// All replicas on drained nodes and where they should go, and those that partitions lack (from 0):
// as things stand now, so nothing goes to a silent node. An error names a partition of which some
// replica has no place.
[[nodiscard]] absl::StatusOr<std::vector<ReplicaMove>> PlanMoves(
    const internal::v1::ClusterState& state, const NodeSights& sights);

// A partition has `has` replicas and wants `wanted`, and there are places for so many more. That
// many come at once: all, or what makes their number odd. Two voters tolerate no more than one.
[[nodiscard]] size_t AddedAtOnce(size_t has, size_t places, size_t wanted);

// Of all partitions that need something, the most urgent first. None begins that cannot end, so a
// partition that has to wait is in nobody's way. Each alone fits into `rooms`. The pointers live as
// long as `state`.
[[nodiscard]] std::vector<Replacement> MendingsOf(const internal::v1::ClusterState& state,
                                                  const NodeSights& sights,
                                                  const DiskCapacities& rooms);
[[nodiscard]] inline std::vector<Replacement> MendingsOf(const internal::v1::ClusterState& state,
                                                         const NodeSights& sights) {
  return MendingsOf(state, sights, DiskCapacities(state, sights));
}

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_REPLACEMENTS_H_
