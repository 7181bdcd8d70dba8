// The command line of `kvctl keyspace`.
#ifndef TOOLS_KVCTL_ADMIN_KEYSPACE_LINE_H_
#define TOOLS_KVCTL_ADMIN_KEYSPACE_LINE_H_

#include <string>
#include <vector>

#include "tools/kvctl/cli/command_line.h"

namespace quorate::kvctl {

// What can be typed for a read mode, and for how many owners.
const std::vector<std::string>& ReadModeNames();
const std::vector<std::string>& QuorumNames();

void AddKeyspaceCommands(CLI::App& app, CommandLine& line);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_KEYSPACE_LINE_H_
