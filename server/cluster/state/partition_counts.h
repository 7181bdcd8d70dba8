// Counts the partitions that have all, some or none of their replicas.
#ifndef SERVER_CLUSTER_STATE_PARTITION_COUNTS_H_
#define SERVER_CLUSTER_STATE_PARTITION_COUNTS_H_

#include <cstddef>
#include <functional>

#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

struct PartitionsByHealth {
  size_t whole = 0;
  size_t short_of_some = 0;
  size_t without_any = 0;
};

// Compares each partition's replicas on live nodes with its replication factor. Incoming replicas
// do not count. Calls `is_alive` once per node.
[[nodiscard]] PartitionsByHealth CountPartitions(const internal::v1::ClusterState& state,
                                                 const std::function<bool(NodeId)>& is_alive);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_PARTITION_COUNTS_H_
