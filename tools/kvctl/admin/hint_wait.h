// No read of a sloppy keyspace's owners finds the writes that stand-ins keep for them. A command
// that must see every acknowledged write waits here first.
#ifndef TOOLS_KVCTL_ADMIN_HINT_WAIT_H_
#define TOOLS_KVCTL_ADMIN_HINT_WAIT_H_

#include <string>

#include "absl/status/status.h"
#include "common/executor.h"
#include "kv/v1/placement.pb.h"
#include "tools/kvctl/admin/cluster_link.h"

namespace quorate::kvctl {

// Returns whether the keyspace is sloppy, or still changing from that.
[[nodiscard]] inline bool MayHaveHints(const kv::v1::Keyspace& keyspace) {
  return keyspace.policy().on_partition() == kv::v1::ON_PARTITION_SLOPPY ||
         keyspace.change().from().on_partition() == kv::v1::ON_PARTITION_SLOPPY;
}

// Succeeds once each node that could hold hints for the keyspace has been seen without any. Fails
// with ABORTED after `timeout`, and names a node.
absl::Status AwaitDeliveredHints(ClusterLink& link, const std::string& keyspace,
                                 const kv::v1::KeyspacePolicy& policy, Duration timeout);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_HINT_WAIT_H_
