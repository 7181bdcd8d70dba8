// The feature level says which commands a build can apply. It grows with each new kind of command,
// and with each change to what a command does.
//
// In a rolling upgrade, a replica that met an unknown command would have to stop. So each node
// announces its level (kv.v1.Node), and the cluster has the lowest of them. Code that proposes
// something above kFeatureLevelOldest must first check ClusterView::feature_level.
//
// Code that applies a command must never change its rules for the levels that exist. Logs of all
// releases can still be replayed, and a replica that replayed one by other rules would diverge.
#ifndef PROTO_FEATURE_LEVEL_H_
#define PROTO_FEATURE_LEVEL_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace quorate {

// The level of this build.
inline constexpr uint32_t kFeatureLevelKnown = 26;

// The oldest release that works beside this build, and its level. A node refuses older peers. A
// cluster whose state names older nodes serves nothing until they are upgraded or removed.
inline constexpr std::string_view kOldestRelease = "0.4.0";
inline constexpr uint32_t kFeatureLevelOldest = 25;

// Returns the level that a node requires of its peers and its cluster. Tests give nodes a lower
// level of their own, so that they form a cluster as an older release would.
[[nodiscard]] constexpr uint32_t LevelRequiredBy(uint32_t own_level) {
  return std::min(own_level, kFeatureLevelOldest);
}

// The level assumed for builds that announce none.
inline constexpr uint32_t kFeatureLevelBase = 4;
// From this level, applying a drain fails if the other nodes lack the disk space. The command
// itself is older, so replicas check the cluster's level when they apply it.
inline constexpr uint32_t kDrainSpaceCheckFrom = 9;
// For commands from this level, overdue records count as absent before they are removed
// (expiry_index.h).
inline constexpr uint32_t kOverdueHiddenFrom = 16;
// From this level, the group time counts stops (command_times.h) and the age of a restored backup.
inline constexpr uint32_t kStopsCountFrom = 26;
// From this level, leases are off and quorum keyspaces are atomic by default, also with ttls.
inline constexpr uint32_t kSafeDefaultsFrom = 26;
// From this level, a write with a request id carries a digest (request_digest.h).
inline constexpr uint32_t kRequestDigestsFrom = 26;

}  // namespace quorate

#endif  // PROTO_FEATURE_LEVEL_H_
