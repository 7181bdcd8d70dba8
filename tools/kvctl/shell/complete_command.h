// `kvctl __complete`: what the shells' scripts run at each TAB (completion.h says what it prints).
#ifndef TOOLS_KVCTL_SHELL_COMPLETE_COMMAND_H_
#define TOOLS_KVCTL_SHELL_COMPLETE_COMMAND_H_

#include <string>
#include <vector>

#include "tools/kvctl/cli/command_info.h"
#include "tools/kvctl/cli/resolve_settings.h"
#include "tools/kvctl/shell/completion.h"

namespace quorate::kvctl {

// Asks the cluster for names if needed, for at most 200 ms. Ignores failures: the user is typing.
Completion CompleteWithNames(const CommandInfo& root, const std::vector<std::string>& words,
                             const Environment& environment);
// Prints the completions and returns the exit code.
int RunComplete(const CommandInfo& root, const std::vector<std::string>& words,
                const Environment& environment);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_SHELL_COMPLETE_COMMAND_H_
