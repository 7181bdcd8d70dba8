// The command line of the commands that read and write records.
#ifndef TOOLS_KVCTL_DATA_LINE_H_
#define TOOLS_KVCTL_DATA_LINE_H_

#include "tools/kvctl/command_line.h"

namespace quorate::kvctl {

// put, get, del, incr, touch, batch, scan, import, export, load, watch, lock.
void AddDataCommands(CLI::App& app, CommandLine& line);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_LINE_H_
