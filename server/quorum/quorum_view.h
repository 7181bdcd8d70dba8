// Pure functions that derive a coordinator's view of a partition from the cluster state.
#ifndef SERVER_QUORUM_QUORUM_VIEW_H_
#define SERVER_QUORUM_QUORUM_VIEW_H_

#include <optional>
#include <vector>

#include "server/cluster/state/cluster_view.h"
#include "server/quorum/quorum_partition.h"

namespace quorate {

// The caller must check that the policy allows `asked`. Owners on removed nodes are left out.
[[nodiscard]] QuorumPartition QuorumPartitionIn(const ClusterView& view,
                                                const kv::v1::Keyspace& keyspace,
                                                const kv::v1::PartitionPlacement& placement,
                                                const QuorumAsked& asked);
// Implements OwnerClient::Renewed.
[[nodiscard]] std::optional<QuorumPartition> RenewedIn(const ClusterView& view,
                                                       const QuorumPartition& partition);
// Returns all possible stand-ins for the partition's owners, alive or not. All nodes compute the
// same order, so writers and readers choose the same stand-ins. It uses rendezvous hashing (Thaler,
// Ravishankar, IEEE/ACM Transactions on Networking, 1998).
[[nodiscard]] std::vector<NodeId> StandInsOf(const ClusterView& view,
                                             const QuorumPartition& partition);

}  // namespace quorate

#endif  // SERVER_QUORUM_QUORUM_VIEW_H_
