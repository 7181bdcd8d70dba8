// Which damaged replica is rebuilt next. Pure.
#ifndef SERVER_CLUSTER_STATE_REBUILDS_H_
#define SERVER_CLUSTER_STATE_REBUILDS_H_

#include <optional>
#include <string>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/disk_capacities.h"
#include "server/cluster/state/node_conditions.h"

namespace quorate {

struct Rebuild {
  std::optional<internal::v1::BeginMove> begin{};
  // For people, where a damaged replica has to wait. Both empty: none is damaged, or that is being
  // mended.
  std::string why_not{};
};

// A new replica takes the damaged one's place on its node, if that is there, has room and is not
// drained. One of a group at a time, silent ones first. A Raft group does so only while the others
// that are alive and vote are a majority and one of them is sound, to lead and to be copied: what
// is there of a group without is the last that there is. In a quorum keyspace only while there are
// enough sound owners to fetch everything from. A new one that is damaged before it votes is
// rebuilt in its turn.
//
// `keyspace` is null for the meta group.
[[nodiscard]] Rebuild RebuildOf(const kv::v1::Keyspace* keyspace,
                                const kv::v1::PartitionPlacement& placement,
                                const NodeConditions& nodes, const DiskCapacities& rooms);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_REBUILDS_H_
