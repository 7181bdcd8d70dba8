// A keyspace's regions. Nodes use these functions when they apply the cluster state's log, so what
// they return for a released policy must never change. Any thread may call them.
#ifndef PROTO_REGIONS_H_
#define PROTO_REGIONS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kv/v1/placement.pb.h"

namespace quorate {

using RegionCounts = google::protobuf::RepeatedPtrField<kv::v1::RegionCount>;

// The gRPC metadata in which a client names its region.
inline constexpr char kRegionMetadata[] = "quorate-region";
inline constexpr size_t kRegionNameBytesMax = 64;
// The limit on the owners with `local` and `each` quorums, and on read replicas.
inline constexpr uint32_t kRegionalReplicasMax = 15;

[[nodiscard]] inline std::string_view RegionOfZone(std::string_view zone) {
  return zone.substr(0, zone.find('/'));
}
// Returns whether a keyspace can name this region.
[[nodiscard]] bool IsRegionWord(std::string_view name);

// Returns the region's position, or the list's size if it is not named.
[[nodiscard]] int RankOfRegion(const RegionCounts& regions, std::string_view region);
// Returns 0 if the region is not named.
[[nodiscard]] uint32_t ReplicasIn(const RegionCounts& regions, std::string_view region);
[[nodiscard]] uint64_t SumOf(const RegionCounts& regions);
// As in "eu=3,us=1".
[[nodiscard]] std::string RegionsText(const RegionCounts& regions);
[[nodiscard]] bool SameRegions(const RegionCounts& a, const RegionCounts& b);
// Returns whether the keyspace may have a voter, an owner or a hint in the region.
[[nodiscard]] inline bool AllowsRegion(const kv::v1::KeyspacePolicy& policy,
                                       std::string_view region) {
  return policy.regions().empty() || ReplicasIn(policy.regions(), region) != 0;
}

[[nodiscard]] inline bool IsRegional(kv::v1::QuorumSize size) {
  return size == kv::v1::QUORUM_SIZE_LOCAL || size == kv::v1::QUORUM_SIZE_EACH;
}
[[nodiscard]] inline bool HasRegionalQuorums(const kv::v1::KeyspacePolicy& policy) {
  return IsRegional(policy.write_quorum());
}
// Returns the fewest owners that form a `local` or an `each` quorum.
[[nodiscard]] uint32_t RegionalOwnersIn(kv::v1::QuorumSize size, const RegionCounts& regions);

// Also sets `replicas` to the sum of new regions. It fails only if the home is not among them.
[[nodiscard]] absl::Status ChangeRegions(const kv::v1::RegionChange& change,
                                         kv::v1::KeyspacePolicy* policy);
// Checks the regions, read replicas and regional quorums of a policy that has its defaults.
[[nodiscard]] absl::Status CheckRegions(const kv::v1::KeyspacePolicy& policy);

}  // namespace quorate

#endif  // PROTO_REGIONS_H_
