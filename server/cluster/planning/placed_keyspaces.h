// Pure functions that give the cluster state to the planners of server/placement.
#ifndef SERVER_CLUSTER_PLANNING_PLACED_KEYSPACES_H_
#define SERVER_CLUSTER_PLANNING_PLACED_KEYSPACES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/placement/replacement_planner.h"

namespace quorate {

// Returns where a partition's replicas will be once any open move completes.
[[nodiscard]] PartitionOwners TargetOwners(const kv::v1::PartitionPlacement& placement);
// Returns the read replica that is to take this one's place, or null.
[[nodiscard]] const kv::v1::ReplicaRef* SuccessorOf(const kv::v1::ReplicaRef& read_replica,
                                                    const kv::v1::PartitionPlacement& placement);

// Returns a keyspace as the planners take it: whole, or else one part for each of its regions.
// Replicas outside them are in a part that wants none. Hidden keyspaces want no read replicas.
[[nodiscard]] std::vector<PlacedKeyspace> AsPlaced(const kv::v1::Keyspace& keyspace,
                                                   const NodeConditions& nodes,
                                                   const DiskCapacities& disks);

// Which nodes get no new replicas. A node that is only silent usually takes them like others, or
// its restart would spread them badly.
enum class Avoid : uint8_t { kLostNodes, kUnavailableNodes };

[[nodiscard]] ReplacementPlan ReplacementPlanFor(const NodeConditions& nodes,
                                                 const DiskCapacities& disks, Avoid avoid);

// What the planner says of one partition's voters or owners, or of its read replicas.
struct ReplicaNeed {
  std::vector<NodeId> lacking{};                     // nodes for replicas that it lacks
  std::vector<std::pair<NodeId, NodeId>> leaving{};  // from a drained node to another one
  std::optional<ReplicaMove> spread{};
  std::vector<NodeId> surplus{};
  std::string why_unplaced{};
};
using ReplicaNeeds =
    std::map<std::pair<uint64_t /*keyspace*/, uint32_t /*partition*/>, ReplicaNeed>;

// The result of one run of the planner.
struct ClusterNeeds {
  ReplicaNeeds replicas{};  // voters and owners
  ReplicaNeeds read_replicas{};
};
[[nodiscard]] ClusterNeeds NeedsOf(const NodeConditions& nodes, const DiskCapacities& disks);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_PLACED_KEYSPACES_H_
