// The flags that say where a keyspace is stored.
#ifndef TOOLS_KVCTL_ADMIN_REGION_FLAGS_H_
#define TOOLS_KVCTL_ADMIN_REGION_FLAGS_H_

#include "kv/v1/placement.pb.h"
#include "tools/kvctl/cli/command.h"

namespace quorate::kvctl {

// Adds --regions, --home and --read-replicas, which fill `change`.
void AddRegionFlags(Command& command, kv::v1::RegionChange* change);

[[nodiscard]] inline bool HasRegionFlags(const kv::v1::RegionChange& change) {
  return change.ByteSizeLong() != 0;
}

// As ChangeRegions, with a usage error. A count of replicas that is not 0 wins over the regions'.
[[nodiscard]] absl::Status ApplyRegionFlags(const kv::v1::RegionChange& change, uint32_t replicas,
                                            kv::v1::KeyspacePolicy* policy);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_REGION_FLAGS_H_
