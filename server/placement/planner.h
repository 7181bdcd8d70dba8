// Decides which nodes hold which partitions.
#ifndef SERVER_PLACEMENT_PLANNER_H_
#define SERVER_PLACEMENT_PLANNER_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "server/placement/placement_node.h"
#include "server/placement/planned_load.h"

namespace quorate {

// The nodes of one partition's replicas. The first is the preferred leader.
using PartitionOwners = std::vector<NodeId>;

struct KeyspaceToPlace {
  uint64_t keyspace_id = 0;
  uint32_t partitions = 0;  // a power of two
  uint32_t replicas = 0;    // of each partition, at least 1
};

struct KeyspacePlan {
  std::vector<PartitionOwners> partitions;
  std::vector<PlannedLoad> loads;  // by node id
  // Up to 20 warnings for the operator. They explain missed bounds, and zones that hold far more or
  // less than their nodes' weights suggest.
  std::vector<std::string> notes;
};

// Places a new keyspace. The goals, by priority, are: distinct nodes (always); the best zone spread
// for each partition (spread_rule.h); each node within its bounds for this keyspace
// (load_bounds.h), then for all keyspaces; the least full node; the ring's preference. Leaders are
// balanced likewise, within the keyspace first.
// `existing` lists the partitions of all other keyspaces, which do not move; owners that are not in
// `nodes` are ignored. `full` nodes get replicas only if the others are too few or would give a
// worse zone spread.
//
// The function is pure, and the order of `nodes` and `existing` does not matter. Errors:
//   kFailedPrecondition  there are fewer nodes than replicas; the message says what to do
//   kInvalidArgument     partitions is not a power of two, replicas is zero, or a node is repeated
[[nodiscard]] absl::StatusOr<KeyspacePlan> PlanKeyspace(
    const std::vector<PlacementNode>& nodes, const std::vector<PartitionOwners>& existing,
    const KeyspaceToPlace& keyspace, const std::set<NodeId>& full = {});

// A replica to create on node `to`.
struct ReplicaMove {
  uint64_t keyspace_id = 0;
  uint32_t partition = 0;
  NodeId from{};  // the node that it replaces, alive or not; zero if a replica was missing
  NodeId to{};    // zero if a replica is only dropped
  bool of_read_replica = false;
  friend bool operator==(const ReplicaMove&, const ReplicaMove&) = default;
};

// The current placement of a keyspace. If it names regions, each is placed as a keyspace of its
// own, which has the same id and only the replicas in that region.
struct PlacedKeyspace {
  uint64_t keyspace_id = 0;
  uint32_t replicas = 0;                    // the wanted count for each partition
  std::vector<PartitionOwners> partitions;  // their number is a power of two
  std::vector<int64_t> bytes{};             // each partition's replica size; empty if all are 0
  std::set<uint32_t> in_need{};             // the under-replicated partitions; see NodeCapacity
  // The replicas that are unavailable or damaged.
  std::set<std::pair<uint32_t /*partition*/, NodeId>> unfit{};
  std::set<uint32_t> fixed{};   // the partitions that balancing must leave alone
  std::set<uint32_t> moving{};  // the other partitions with an unfinished move
  bool has_leaders = true;
  std::string region{};  // only its nodes may take replicas; empty: all may
  bool of_read_replicas = false;

  [[nodiscard]] int64_t BytesOf(uint32_t partition) const {
    return bytes.empty() ? 0 : bytes[partition];
  }
  [[nodiscard]] ReplicaMove MoveOf(uint32_t partition, NodeId from, NodeId to) const {
    return {keyspace_id, partition, from, to, of_read_replicas};
  }
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_PLANNER_H_
