// Partitions of quorum keyspaces as the cluster state has them, in the form that coordinating
// needs. Pure functions.
#ifndef SERVER_QUORUM_QUORUM_VIEW_H_
#define SERVER_QUORUM_QUORUM_VIEW_H_

#include <optional>
#include <vector>

#include "server/cluster/state/cluster_view.h"
#include "server/quorum/quorum_partition.h"

namespace quorate {

// `asked`: more owners than the policy wants; never fewer. At most `replicas`, which is the
// caller's to check. Owners on nodes that were removed are left out.
[[nodiscard]] QuorumPartition QuorumPartitionIn(const ClusterView& view,
                                                const kv::v1::Keyspace& keyspace,
                                                const kv::v1::PartitionPlacement& placement,
                                                kv::v1::QuorumSize asked);
// OwnerClient::Renewed.
[[nodiscard]] std::optional<QuorumPartition> RenewedIn(const ClusterView& view,
                                                       const QuorumPartition& partition);
// All nodes that may stand in for the partition's owners, alive or not, in an order that all nodes
// share: whoever writes there and whoever reads there then choose the same ones. Rendezvous hashing
// (Thaler, Ravishankar, IEEE/ACM Transactions on Networking, 1998).
[[nodiscard]] std::vector<NodeId> StandInsOf(const ClusterView& view,
                                             const QuorumPartition& partition);

}  // namespace quorate

#endif  // SERVER_QUORUM_QUORUM_VIEW_H_
