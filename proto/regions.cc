#include "proto/regions.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

using kv::v1::KeyspacePolicy;
using kv::v1::RegionCount;

absl::Status CheckList(const std::string& field, const RegionCounts& regions) {
  if (SumOf(regions) > kRegionalReplicasMax) {
    return InvalidField(field, fmt::format("may have at most {} replicas in all, not {}",
                                           kRegionalReplicasMax, SumOf(regions)));
  }
  for (int i = 0; i < regions.size(); ++i) {
    const RegionCount& region = regions[i];
    if (!IsRegionWord(region.name())) {
      return InvalidField(field,
                          fmt::format("a region is the first level of a zone, and has 1 to {} "
                                      "characters out of a-z, A-Z, 0-9, \"-\", \"_\" and \".\"",
                                      kRegionNameBytesMax));
    }
    if (region.replicas() == 0 || RankOfRegion(regions, region.name()) != i) {
      return InvalidField(
          field, fmt::format("must name {} once, with at least one replica", region.name()));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckReadReplicas(const KeyspacePolicy& policy) {
  const std::string field = "policy.read_replicas";
  RETURN_IF_ERROR(CheckList(field, policy.read_replicas()));
  if (policy.replication() == kv::v1::REPLICATION_QUORUM) {
    return InvalidField(field, "need replication = raft; with quorum, every owner serves reads");
  }
  // A sole voter runs on after its disk was rolled back, and they would serve the lost history.
  if (policy.regions().empty() || policy.replicas() < 3) {
    return InvalidField(field, "need regions with at least three replicas, such as eu=3");
  }
  for (const RegionCount& region : policy.read_replicas()) {
    if (ReplicasIn(policy.regions(), region.name()) != 0) {
      return InvalidField(field, fmt::format("must be in other regions than the voters, and {} "
                                             "has both; a voter serves the same reads",
                                             region.name()));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckRegionalQuorums(const KeyspacePolicy& policy) {
  if (IsRegional(policy.read_quorum()) != IsRegional(policy.write_quorum())) {
    return InvalidField(HasRegionalQuorums(policy) ? "policy.read_quorum" : "policy.write_quorum",
                        "must be local or each too: reads and writes both count by region, or "
                        "neither does");
  }
  const auto has_two = [](const RegionCount& region) { return region.replicas() >= 2; };
  // A region's only owner could not be rebuilt without losing the region's writes.
  if (policy.regions().empty() || !std::ranges::all_of(policy.regions(), has_two)) {
    return InvalidField("policy.regions",
                        "must name at least two replicas in each region for local and each "
                        "quorums, such as eu=3,us=3");
  }
  if (policy.atomic() || policy.on_partition() == kv::v1::ON_PARTITION_SLOPPY) {
    return InvalidField(policy.atomic() ? "policy.atomic" : "policy.on_partition",
                        "neither atomic nor sloppy can be used with local and each quorums; first "
                        "alter it with --no-atomic or --on-partition strict");
  }
  return absl::OkStatus();
}

}  // namespace

bool IsRegionWord(std::string_view name) {
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.';
  };
  return !name.empty() && name.size() <= kRegionNameBytesMax &&
         std::ranges::all_of(name, is_allowed);
}

int RankOfRegion(const RegionCounts& regions, std::string_view region) {
  return static_cast<int>(std::ranges::find(regions, region, &RegionCount::name) - regions.begin());
}

uint32_t ReplicasIn(const RegionCounts& regions, std::string_view region) {
  const int rank = RankOfRegion(regions, region);
  return rank < regions.size() ? regions[rank].replicas() : 0;
}

uint64_t SumOf(const RegionCounts& regions) {
  uint64_t sum = 0;
  for (const RegionCount& region : regions) {
    sum += region.replicas();
  }
  return sum;
}

std::string RegionsText(const RegionCounts& regions) {
  std::string text;
  for (const RegionCount& region : regions) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", region.name(), region.replicas());
  }
  return text;
}

bool SameRegions(const RegionCounts& a, const RegionCounts& b) {
  return std::ranges::equal(a, b, [](const RegionCount& one, const RegionCount& other) {
    return one.name() == other.name() && one.replicas() == other.replicas();
  });
}

uint32_t RegionalOwnersIn(kv::v1::QuorumSize size, const RegionCounts& regions) {
  uint32_t local = regions.empty() ? 1 : UINT32_MAX;
  uint32_t each = 0;
  for (const RegionCount& region : regions) {
    local = std::min(local, (region.replicas() / 2) + 1);
    each += (region.replicas() / 2) + 1;
  }
  return size == kv::v1::QUORUM_SIZE_LOCAL ? local : each;
}

absl::Status ChangeRegions(const kv::v1::RegionChange& change, KeyspacePolicy* policy) {
  RegionCounts regions = change.has_regions() ? change.regions().regions() : policy->regions();
  if (!change.home().empty()) {
    const auto home = std::ranges::find(regions, change.home(), &RegionCount::name);
    if (home == regions.end()) {
      return InvalidField("home", "must be one of the keyspace's regions");
    }
    std::rotate(regions.begin(), home, home + 1);
  }
  if (!change.regions().regions().empty()) {
    policy->set_replicas(static_cast<uint32_t>(SumOf(regions)));
  }
  policy->mutable_regions()->Swap(&regions);
  if (change.has_read_replicas()) {
    *policy->mutable_read_replicas() = change.read_replicas().regions();
  }
  return absl::OkStatus();
}

absl::Status CheckRegions(const KeyspacePolicy& policy) {
  RETURN_IF_ERROR(CheckList("policy.regions", policy.regions()));
  if (!policy.regions().empty() && SumOf(policy.regions()) != policy.replicas()) {
    return InvalidField("policy.replicas",
                        fmt::format("must be the sum of the regions {}, not {}: change the regions",
                                    RegionsText(policy.regions()), policy.replicas()));
  }
  if (!policy.read_replicas().empty()) {
    RETURN_IF_ERROR(CheckReadReplicas(policy));
  }
  return IsRegional(policy.read_quorum()) || IsRegional(policy.write_quorum())
             ? CheckRegionalQuorums(policy)
             : absl::OkStatus();
}

}  // namespace quorate
