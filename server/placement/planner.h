// Decides which nodes hold which partitions.
#ifndef SERVER_PLACEMENT_PLANNER_H_
#define SERVER_PLACEMENT_PLANNER_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "server/placement/placement_node.h"
#include "server/placement/planned_load.h"

namespace quorate {

// Node ids of one partition's replicas; the first is where leadership is wanted.
using PartitionOwners = std::vector<NodeId>;

struct KeyspaceToPlace {
  uint64_t keyspace_id = 0;
  uint32_t partitions = 0;  // a power of two
  uint32_t replicas = 0;    // of each partition, at least 1
};

struct KeyspacePlan {
  std::vector<PartitionOwners> partitions;
  std::vector<PlannedLoad> loads;  // by node id
  // For people: bounds that could not be kept, zones that hold far more or less than their nodes'
  // weights say, and why. At most 20. Empty: nothing to say.
  std::vector<std::string> notes;
};

// Places a keyspace that has no data yet. In this order of importance: distinct nodes (always),
// the best spread of each partition over zones (spread_rule.h), every node within its bounds for
// this keyspace alone (load_bounds.h), so that no node has more of it than of others; within its
// bounds over all keyspaces; the least full node; the ring's preference. Leaders are then spread in
// the same order: the keyspace's own first.
// `existing` are the partitions of all other keyspaces, which stay where they are; owners that are
// not in `nodes` are ignored. Those of `nodes` that are `full` get replicas only as far as the
// others are too few, or would spread a partition less well over zones.
//
// Pure and deterministic: the order of `nodes` and `existing` does not matter. Errors:
//   kFailedPrecondition  fewer nodes than replicas; says how many are there and what to do
//   kInvalidArgument     partitions is no power of two, replicas is zero, a node appears twice
[[nodiscard]] absl::StatusOr<KeyspacePlan> PlanKeyspace(
    const std::vector<PlacementNode>& nodes, const std::vector<PartitionOwners>& existing,
    const KeyspaceToPlace& keyspace, const std::set<NodeId>& full = {});

// A keyspace as it lies.
struct PlacedKeyspace {
  uint64_t keyspace_id = 0;
  uint32_t replicas = 0;                    // wanted of each partition
  std::vector<PartitionOwners> partitions;  // a power of two
  std::vector<int64_t> bytes{};             // of one replica of each of them; none: all are empty
  std::set<uint32_t> in_need{};             // partitions; see NodeCapacity
};

// One replica has to be copied.
struct ReplicaMove {
  uint64_t keyspace_id = 0;
  uint32_t partition = 0;
  NodeId from{};  // gives its place up, alive or not; zero: the partition had too few replicas
  NodeId to{};
  friend bool operator==(const ReplicaMove&, const ReplicaMove&) = default;
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_PLANNER_H_
