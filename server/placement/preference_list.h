// A partition's order of preference among the nodes, before zones and loads are considered.
#ifndef SERVER_PLACEMENT_PREFERENCE_LIST_H_
#define SERVER_PLACEMENT_PREFERENCE_LIST_H_

#include <cstdint>
#include <vector>

#include "raft/types.h"
#include "server/placement/ring.h"

namespace quorate {

// Returns the hash at which a partition's ring walk starts. `partitions` is a power of two.
[[nodiscard]] uint64_t PreferenceStart(uint64_t keyspace_id, uint32_t partition,
                                       uint32_t partitions);

// Returns all nodes, clockwise from the partition's first hash. That is offset by a hash of the
// keyspace id, so that keyspaces do not all prefer the same nodes. `partitions` is a power of two.
[[nodiscard]] std::vector<NodeId> PreferenceList(const Ring& ring, uint64_t keyspace_id,
                                                 uint32_t partition, uint32_t partitions);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_PREFERENCE_LIST_H_
