// The flags of `keyspace create` and `keyspace alter`, and the policy settings that they name.
#ifndef TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_
#define TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tools/kvctl/cli/command.h"

namespace quorate::kvctl {

// The value given for one flag, in the member that suits the setting's syntax.
struct PolicyFlag {
  std::optional<std::string> text{};
  uint32_t number = 0;
  std::optional<bool> on{};
};
// The keys are flags, such as "--read".
using PolicyFlags = std::map<std::string_view, PolicyFlag>;

// Adds a flag for each row of proto/keyspace_settings.h, or only for those that can be altered.
void AddPolicyFlags(Command& command, PolicyFlags& flags, bool creates);

// Returns only the settings that were given. An error names the flag's valid values.
[[nodiscard]] absl::StatusOr<client::PolicyKnobs> KnobsOf(const PolicyFlags& flags);

// Nodes cannot tell `--read linearizable` from the default read mode, so kvctl checks it.
[[nodiscard]] bool AsksForLinearizable(const Context& context, const PolicyFlags& flags);
[[nodiscard]] absl::Status CheckLinearizable(const client::Policy& policy);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_
