// Generates kvctl's manual page, in roff, from the commands' description.
#ifndef TOOLS_KVCTL_CLI_MAN_PAGE_H_
#define TOOLS_KVCTL_CLI_MAN_PAGE_H_

#include <string>

#include "tools/kvctl/cli/command_info.h"

namespace quorate::kvctl {

std::string ManPage(const CommandInfo& root);

// Returns, for example, "kvctl put [OPTION…] KEYSPACE KEY VALUE" for the name "kvctl put".
std::string Synopsis(const CommandInfo& command, const std::string& name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_MAN_PAGE_H_
