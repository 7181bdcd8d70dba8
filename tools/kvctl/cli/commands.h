// The list of commands. Each function is defined in its *_command.cc, beside the handler.
// AllCommands in cli.cc gives the top-level ones their place in the help.
#ifndef TOOLS_KVCTL_CLI_COMMANDS_H_
#define TOOLS_KVCTL_CLI_COMMANDS_H_

#include "tools/kvctl/cli/command.h"

namespace quorate::kvctl {

using AddCommandFunction = void(Command& parent);

AddCommandFunction AddInitCommand, AddStatusCommand, AddHealthCommand, AddTasksCommand,
    AddVersionCommand, AddNodeCommand, AddClusterCommand, AddContextCommand, AddKeyspaceCommand,
    AddPartitionCommand, AddRepairCommand, AddConflictsCommand, AddPutCommand, AddGetCommand,
    AddDelCommand, AddIncrCommand, AddTouchCommand, AddBatchCommand, AddScanCommand,
    AddImportCommand, AddExportCommand, AddLoadCommand, AddWatchCommand, AddLockCommand,
    AddCertCommand, AddUserCommand, AddAuthCommand, AddQuotaCommand, AddDemoCommand,
    AddShellCommand, AddHelpCommand, AddPartitionMoveCommands, AddPartitionRecoverCommand,
    AddPartitionUnpinCommand, AddClusterSetCommand, AddBalanceCommand, AddWhatIfCommand,
    AddBackupCommand, AddRestoreCommand, AddKeyspaceCloneCommand, AddKeyspaceDropCommands,
    AddKeyspaceAlterCommand, AddTopCommand, AddStalenessCommands, AddConsoleCommand,
    AddRedisCommand;

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_COMMANDS_H_
