// `kvctl shell`: commands line by line, with history and completion on a terminal.
#ifndef TOOLS_KVCTL_SHELL_SHELL_COMMAND_H_
#define TOOLS_KVCTL_SHELL_SHELL_COMMAND_H_

#include <map>
#include <string>

#include "tools/kvctl/cli/command_info.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

// Each line is a kvctl of its own, so Ctrl-C ends that alone. `flags`: as typed before "shell";
// they hold for each line that does not say otherwise. Lines from a pipe end with the first that
// fails, and with its exit code.
int RunShell(Context& context, const CommandInfo& root,
             const std::map<std::string, std::string>& flags);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_SHELL_SHELL_COMMAND_H_
