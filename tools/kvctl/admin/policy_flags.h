// From flags of `keyspace create` and `alter` to a policy's knobs.
#ifndef TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_
#define TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_

#include "absl/status/statusor.h"
#include "quorate/cluster.h"
#include "tools/kvctl/cli/commands.h"

namespace quorate::kvctl {

// What was typed, and nothing else; an error says what a flag may be.
[[nodiscard]] absl::StatusOr<client::PolicyKnobs> KnobsOf(const KeyspaceFlags& flags);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_
