// Pure functions that decide which read replicas to add and to drop.
//
// A read replica moves in two steps: its successor is added, and it is dropped once that has its
// data. After a change of regions, a healthy surplus one likewise stays until the new copies are
// made, unless a voter of its own partition may be waiting for its node or its disk space. Nothing
// is dropped while the voters lack a healthy majority, since a read replica may then be the last
// copy.
#ifndef SERVER_CLUSTER_PLANNING_READ_REPLICAS_H_
#define SERVER_CLUSTER_PLANNING_READ_REPLICAS_H_

#include <optional>
#include <string>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/placed_keyspaces.h"
#include "server/cluster/planning/replacements.h"

namespace quorate {

// The next change of one partition's read replicas.
struct ReadReplicaStep {
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;
  std::optional<internal::v1::ChangeReadReplica> change{};  // nullopt: it has to wait
  std::string why_not{};                                    // empty if the wait will end by itself
};

// Returns an entry for each partition that needs a change. The pointers are valid as long as the
// state.
[[nodiscard]] std::vector<ReadReplicaStep> ReadReplicaStepsFor(
    const NodeConditions& nodes, const ClusterNeeds& needs,
    const std::vector<Replacement>& replacements);

// Returns the command that adds a read replica on `to`, in place of any on `from`, or nullopt if
// that is not possible now.
[[nodiscard]] std::optional<internal::v1::ChangeReadReplica> AddReadReplica(
    const kv::v1::PartitionPlacement& placement, NodeId from, NodeId to,
    const NodeConditions& nodes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_READ_REPLICAS_H_
