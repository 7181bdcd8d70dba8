// The feature level says which commands a build can apply. It grows with each new kind of command.
//
// In a rolling upgrade, a replica that met an unknown command would have to stop. So each node
// announces its level (kv.v1.Node), and a command is not proposed until all nodes support it
// (ReplicaHost::SetFeatureLevel). Quorum owners are exempt, since no other node reads their logs.
#ifndef SERVER_REPLICATION_FEATURE_LEVEL_H_
#define SERVER_REPLICATION_FEATURE_LEVEL_H_

#include <cstdint>

#include "internal/v1/cluster_state.pb.h"
#include "internal/v1/command.pb.h"

namespace quorate {

// The level of this build. feature_level.cc maps commands to levels.
inline constexpr uint32_t kFeatureLevelKnown = 25;
// The level assumed for builds that announce none.
inline constexpr uint32_t kFeatureLevelBase = 4;
// From this level, applying a drain fails if the other nodes lack the disk space. The command
// itself is older, so replicas check the cluster's level when they apply it.
inline constexpr uint32_t kDrainSpaceCheckFrom = 9;
// From this level, cluster state changes name their proposer and the state they are based on.
inline constexpr uint32_t kDescentFrom = 10;
// From this level, nodes serve forwarded requests.
inline constexpr uint32_t kForwardingFrom = 11;
// This level adds expiry, touches, checks and conditions on values.
inline constexpr uint32_t kExpiryFrom = 12;
// This level adds watches and the change history.
inline constexpr uint32_t kWatchesFrom = 13;
// This level adds users, grants and quotas.
inline constexpr uint32_t kAccessFrom = 14;
// This level adds reverse scans.
inline constexpr uint32_t kReverseFrom = 15;
// From this level, overdue records count as absent before they are removed (expiry_index.h).
inline constexpr uint32_t kOverdueHiddenFrom = 16;
// From this level, removing a keyspace's ttl waits for all nodes, and a keyspace's policy epochs
// start above those of dropped keyspaces.
inline constexpr uint32_t kPolicyEpochsFrom = 16;
// This level adds the cluster's settings, balancing, pins and changes of a replica count.
inline constexpr uint32_t kBalancingFrom = 17;
// This level adds transactions and hidden keyspaces.
inline constexpr uint32_t kTransactionsFrom = 18;
// This level adds backups, restores and kept keyspaces.
inline constexpr uint32_t kBackupsFrom = 19;
// This level adds copies of a keyspace into new partitions.
inline constexpr uint32_t kCopiesFrom = 20;
// From this level, nodes sample requests. An older replica would seem never to get the writes.
inline constexpr uint32_t kSamplingFrom = 21;
// From this level, evicted request ids from the future concern only their client (clients_ahead.h).
inline constexpr uint32_t kClientsAheadFrom = 22;
// From this level, a node can be drained of its leaders alone.
inline constexpr uint32_t kLeaderDrainFrom = 22;
// From this level, the cluster state has the expected size of each restore.
inline constexpr uint32_t kRestoreSizesFrom = 22;
// From this level, a rebuild can delete the old data first.
inline constexpr uint32_t kDiscardsFrom = 22;
// From this level, a large command takes several log entries (command_chunks.h).
inline constexpr uint32_t kChunksFrom = 22;
// This level adds Redis keyspaces and cache keyspaces.
inline constexpr uint32_t kRedisFrom = 23;
inline constexpr uint32_t kCachesFrom = 23;
// This level adds a keyspace's regions, read replicas, and `local` and `each` quorums.
inline constexpr uint32_t kRegionsFrom = 24;
// From this level, deduplication tables are trimmed to fit into the memory of each node.
inline constexpr uint32_t kTrimsFrom = 25;

// Returns the lowest level that can apply the command.
[[nodiscard]] uint32_t FeatureLevelOf(const internal::v1::Command& command);
[[nodiscard]] uint32_t FeatureLevelOf(const internal::v1::ClusterCommand& command);

}  // namespace quorate

#endif  // SERVER_REPLICATION_FEATURE_LEVEL_H_
