// Which commands a build can apply: one number, which grows with each kind of command that is
// added.
//
// Nodes are upgraded one after another, and a replica that met a command it does not know would
// have to stop. So each node announces the highest level that it knows (kv.v1.Node), and until all
// of them know a command, nobody proposes it (ReplicaHost::SetFeatureLevel). Owners of quorum
// partitions are exempt: nobody else reads their logs.
#ifndef SERVER_REPLICATION_FEATURE_LEVEL_H_
#define SERVER_REPLICATION_FEATURE_LEVEL_H_

#include <cstdint>

#include "internal/v1/cluster_state.pb.h"
#include "internal/v1/command.pb.h"

namespace quorate {

// This build's. The table is in feature_level.cc.
inline constexpr uint32_t kFeatureLevelKnown = 16;
// What builds know that do not say what they know.
inline constexpr uint32_t kFeatureLevelBase = 4;
// From here on a drain is refused where it is applied, if the other nodes have no room. The command
// is an old one: those who apply it ask what all of them know.
inline constexpr uint32_t kDrainsJudgedFrom = 9;
// From here on changes of the cluster state say who proposed them, and on which state.
inline constexpr uint32_t kDescentFrom = 10;
// From here on nodes serve requests that other nodes pass on to them.
inline constexpr uint32_t kPassingFrom = 11;
// From here on records expire, and there are touches, checks and conditions on values.
inline constexpr uint32_t kExpiryFrom = 12;
// From here on replicas serve watches, and keep changes.
inline constexpr uint32_t kWatchesFrom = 13;
// From here on there are users, grants and quotas.
inline constexpr uint32_t kAccessFrom = 14;
// From here on replicas read pages from the last key to the first.
inline constexpr uint32_t kReverseFrom = 15;
// From here on records that are overdue count as absent before they are removed (expiry_index.h).
inline constexpr uint32_t kOverdueHiddenFrom = 16;
// From here on taking a ttl back waits for all nodes, and a keyspace's policy epochs begin above
// those of dropped keyspaces.
inline constexpr uint32_t kPolicyEpochsFrom = 16;

// The lowest level that can apply it.
[[nodiscard]] uint32_t FeatureLevelOf(const internal::v1::Command& command);
[[nodiscard]] uint32_t FeatureLevelOf(const internal::v1::ClusterCommand& command);

}  // namespace quorate

#endif  // SERVER_REPLICATION_FEATURE_LEVEL_H_
