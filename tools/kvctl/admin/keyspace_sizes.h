#ifndef TOOLS_KVCTL_ADMIN_KEYSPACE_SIZES_H_
#define TOOLS_KVCTL_ADMIN_KEYSPACE_SIZES_H_

#include <string>
#include <vector>

#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

struct KeyspaceSize {
  std::string name;
  // Keys and bytes are of one replica of each partition that a node reported, the rest of all.
  client::ReplicaSize sum;
  size_t partitions_missing = 0;
  uint64_t budget_bytes = 0;  // 0: it is not a cache
};

struct KeyspaceSizes : client::Result {
  std::vector<KeyspaceSize> keyspaces{};
};

// An empty name stands for all keyspaces. It fails only if every node does.
[[nodiscard]] KeyspaceSizes AskSizes(Context& context, const NodeStatuses& answers,
                                     const std::string& name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_KEYSPACE_SIZES_H_
