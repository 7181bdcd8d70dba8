// The commands for certificates, users, grants and quotas, as they are typed.
#ifndef TOOLS_KVCTL_ACCESS_ACCESS_LINE_H_
#define TOOLS_KVCTL_ACCESS_ACCESS_LINE_H_

#include "tools/kvctl/cli/command_line.h"

namespace quorate::kvctl {

void AddAccessCommands(CLI::App& app, CommandLine& line);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ACCESS_ACCESS_LINE_H_
