// The command line of the commands that read and write records.
#ifndef TOOLS_KVCTL_DATA_DATA_LINE_H_
#define TOOLS_KVCTL_DATA_DATA_LINE_H_

#include "tools/kvctl/cli/command_info.h"
#include "tools/kvctl/cli/command_line.h"

namespace quorate::kvctl {

// put, get, del, incr, touch, batch, scan, count, import, export, load, watch, lock.
void AddDataCommands(CLI::App& app, CommandLine& line);
// Before the parser sees the words of get and del, which were read as `typed`. Throws
// CLI::Error.
void PrepareKeys(CLI::App& app, const TypedLine& typed, std::vector<std::string>* words);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_DATA_LINE_H_
