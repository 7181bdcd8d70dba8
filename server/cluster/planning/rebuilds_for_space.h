#ifndef SERVER_CLUSTER_PLANNING_REBUILDS_FOR_SPACE_H_
#define SERVER_CLUSTER_PLANNING_REBUILDS_FOR_SPACE_H_

#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/rebuilds.h"

namespace quorate {

struct RebuildForSpace {
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;
  Rebuild rebuild{};
};

// Plans for the replicas of `node` whose snapshots do not fit beside their old data. A rebuild
// deletes that data first. It needs a healthy majority without the replica, and a disk that will
// hold all these replicas in the end. One begins at a time, the one that frees most. A second joins
// it only if the first still lacks room.
//
// The result points into `state`.
[[nodiscard]] std::vector<RebuildForSpace> RebuildsForSpace(const internal::v1::ClusterState& state,
                                                            const NodeConditions& nodes,
                                                            NodeId node);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_REBUILDS_FOR_SPACE_H_
