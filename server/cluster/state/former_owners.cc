#include "server/cluster/state/former_owners.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

FormerOwnersNeeded FormerOwnersNeededBy(const kv::v1::Keyspace& keyspace,
                                        const kv::v1::PartitionPlacement& placement, size_t left) {
  const auto owners = static_cast<uint32_t>(placement.replicas_size());
  // The smallest write and read quorums that may have been used.
  uint32_t wrote = owners;
  uint32_t read = owners;
  const auto count = [&](const kv::v1::KeyspacePolicy& policy) {
    wrote = std::min(wrote, OwnersIn(policy.write_quorum(), owners));
    read = std::min(read, OwnersIn(policy.read_quorum(), owners));
  };
  count(keyspace.policy());
  if (keyspace.has_change()) {
    count(keyspace.change().from());
  }
  return {.to_read = std::min<size_t>(owners - wrote + 1, left),
          .to_refuse = std::min<size_t>(owners - std::min(wrote, read) + 1, left)};
}

const kv::v1::ReplicaRef* LeavingBufferedOwner(const kv::v1::Keyspace& keyspace,
                                               const kv::v1::PartitionPlacement& move) {
  const std::vector<NodeId> leaving = NodesLeaving(move);
  const bool buffered = IsBuffered(keyspace.policy()) || IsBuffered(keyspace.change().from());
  return buffered && !leaving.empty() ? ReplicaOn(leaving.front(), move.replicas()) : nullptr;
}

}  // namespace quorate
