#ifndef SERVER_CLUSTER_STATE_FORMER_OWNERS_H_
#define SERVER_CLUSTER_STATE_FORMER_OWNERS_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// How many former owners of a quorum partition a new owner must reach. An acknowledged write may be
// on only W of N owners, so N-W+1 must be read. Enough of them must also reject the old placement
// to intersect every read and write quorum. During a policy change the weaker quorums apply.
struct FormerOwnersNeeded {
  std::set<uint64_t> among{};  // incarnations; none is on a removed node
  size_t to_read = 0;
  size_t to_refuse = 0;  // includes the owners that are read
};

// Returns the conditions that the open move must all meet. Data that only removed nodes held is
// lost, and is not waited for.
//
// With regional quorums, N and W are those of the new owner's region. If removals have left fewer
// than N-W+1 there, the other regions are read too, since they have the `each` writes.
[[nodiscard]] std::vector<FormerOwnersNeeded> FormerOwnersNeededBy(
    const internal::v1::ClusterState& state, const kv::v1::Keyspace& keyspace,
    const kv::v1::PartitionPlacement& placement);

// Returns the owner that an open move takes from its node if the keyspace is buffered, or else
// null. The other owners may have lost a write with their power, so the move must read this one
// too, unless an operator has given it up by draining its node or by moving it.
[[nodiscard]] const kv::v1::ReplicaRef* LeavingBufferedOwner(
    const kv::v1::Keyspace& keyspace, const kv::v1::PartitionPlacement& move);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_FORMER_OWNERS_H_
