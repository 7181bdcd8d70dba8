#ifndef TOOLS_KVCTL_ADMIN_DISASTER_RECOVERY_H_
#define TOOLS_KVCTL_ADMIN_DISASTER_RECOVERY_H_

#include <cstdint>

#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

// Runs `cluster recover --all`, and returns its exit code. It first finds all that is lost. Then it
// recovers the cluster state if needed, removes the silent nodes that were part of a lost majority,
// and recovers the raft partitions. The partitions come last, so that an interrupted run leaves
// something for the next one to find. `requested` is the node to recover the cluster state from, or
// 0.
int RecoverAll(Context& context, NodeStatuses nodes, uint64_t requested, bool dry_run);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_DISASTER_RECOVERY_H_
