// kvctl's exit codes: an API for scripts, documented in docs/using/cli.md.
#ifndef TOOLS_KVCTL_CLI_EXIT_CODE_H_
#define TOOLS_KVCTL_CLI_EXIT_CODE_H_

#include <string>
#include <vector>

#include "quorate/result.h"

namespace quorate::kvctl {

enum ExitCode : int {
  kExitDone = 0,
  kExitRefused = 1,         // refused, or failed
  kExitUsage = 2,           // the command line is wrong
  kExitUnreachable = 3,     // no node answered, or the deadline passed; nothing was applied
  kExitNotFound = 4,        // no such key, keyspace or context
  kExitConditionFalse = 5,  // a condition did not hold
  kExitUnknown = 6,         // may have been applied; the request id makes a repeat safe
  kExitNotAuthorised = 7,
  kExitCannotServe = 8,  // nodes answered, but the keyspace cannot meet its guarantees now
  kExitLockHeld = 9,     // another client holds the lock
  kExitLockLost = 10,    // the lock may have been lost while the command ran
  kExitDegraded = 11,    // health: all is served, but something needs attention
  kExitIncomplete = 12,  // a backup lacks a keyspace or the users
  kExitCannotRun = 127,  // watch or lock could not start its program; as in shells
  kExitInterrupted = 130,
};

struct ExitCodeInfo {
  int code = 0;
  std::string help;
};
const std::vector<ExitCodeInfo>& ExitCodeTable();

ExitCode ExitCodeOf(client::Outcome outcome, client::Reason reason);
inline ExitCode ExitCodeOf(const client::Result& result) {
  return ExitCodeOf(result.outcome, result.reason);
}

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_EXIT_CODE_H_
