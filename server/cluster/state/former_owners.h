#ifndef SERVER_CLUSTER_STATE_FORMER_OWNERS_H_
#define SERVER_CLUSTER_STATE_FORMER_OWNERS_H_

#include <cstddef>

#include "kv/v1/placement.pb.h"

namespace quorate {

// How many former owners of a quorum partition a new owner must reach. An acknowledged write may be
// on only W of N owners, so N-W+1 must be read. Enough of them must also reject the old placement
// to intersect every read and write quorum. During a policy change the weaker quorums apply.
struct FormerOwnersNeeded {
  size_t to_read = 0;
  size_t to_refuse = 0;  // includes the owners that are read
};

// `left` counts the partition's `replicas` that are not on removed nodes. Data that only a removed
// node held is lost, and is not waited for.
[[nodiscard]] FormerOwnersNeeded FormerOwnersNeededBy(const kv::v1::Keyspace& keyspace,
                                                      const kv::v1::PartitionPlacement& placement,
                                                      size_t left);

// Returns the owner that an open move takes from its node if the keyspace is buffered, or else
// null. The other owners may have lost a write with their power, so the move must read this one
// too, unless an operator has given it up by draining its node or by moving it.
[[nodiscard]] const kv::v1::ReplicaRef* LeavingBufferedOwner(
    const kv::v1::Keyspace& keyspace, const kv::v1::PartitionPlacement& move);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_FORMER_OWNERS_H_
