// The command line: parses it and runs the command it names.
#ifndef TOOLS_KVCTL_CLI_CLI_H_
#define TOOLS_KVCTL_CLI_CLI_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/kvctl/cli/command.h"

namespace quorate::kvctl {

// Describes all commands. `with_environment` adds the name of each flag's variable.
CommandInfo DescribeCommands(bool with_environment = false);
// Returns the help of the command at `path`, which must exist.
std::string HelpText(const std::vector<std::string>& path);

Command AllCommands();

// Parses without running, ignoring environment and contexts. A usage error is INVALID_ARGUMENT.
absl::Status CheckCommandLine(const std::vector<std::string>& words, Command root = AllCommands());

// Returns the exit code. Every flag can also be set in the environment: --some-flag by
// KVCTL_SOME_FLAG, and the settings of settings.h in a context; the command line wins over the
// environment, and that over the context.
int RunCommandLine(int argc, char** argv);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_CLI_H_
