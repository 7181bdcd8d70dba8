// A pure function that chooses the next damaged replica to rebuild.
#ifndef SERVER_CLUSTER_PLANNING_REBUILDS_H_
#define SERVER_CLUSTER_PLANNING_REBUILDS_H_

#include <optional>
#include <string>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

struct Rebuild {
  std::optional<internal::v1::BeginMove> begin{};
  // Explains why a rebuild must wait. Both fields are empty if none is needed or one is running.
  std::string why_not{};
};

// Plans a replacement for a damaged replica on the same node, which must be available, have space
// and not be drained. A group rebuilds one replica at a time, those that no longer vote first. In a
// Raft group the other live voters must form a majority, with a healthy one to lead and be copied;
// otherwise the damaged data may be the last copy. A quorum partition needs enough healthy owners
// to fetch everything from. A replacement that is damaged before it votes is rebuilt again.
//
// `keyspace` is null for the meta group.
[[nodiscard]] Rebuild RebuildOf(const kv::v1::Keyspace* keyspace,
                                const kv::v1::PartitionPlacement& placement,
                                const NodeConditions& nodes, const DiskCapacities& disks);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_REBUILDS_H_
