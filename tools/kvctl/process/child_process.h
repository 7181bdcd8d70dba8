// A program run by kvctl that does not outlive it, however kvctl ends.
#ifndef TOOLS_KVCTL_PROCESS_CHILD_PROCESS_H_
#define TOOLS_KVCTL_PROCESS_CHILD_PROCESS_H_

#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

struct ChildOptions {
  std::vector<std::string> command{};  // a path, or a name to look for in PATH; then arguments
  // Added to kvctl's own environment, minus the variables that begin with `dropped`.
  std::map<std::string, std::string> environment{};
  std::string dropped{};
  // If set, output goes to this file, input is empty, and terminal signals do not reach the child.
  // Otherwise it shares kvctl's streams and terminal.
  std::string log_file{};
  int input = -1;   // its standard input; negative: see log_file
  int output = -1;  // its standard output and error, likewise
  int errors = -1;
  int inherited = -1;  // one more file descriptor that it keeps
  // If this or log_file is set, the child gets SIGKILL instead of SIGTERM when kvctl ends.
  bool killed_with_parent = false;
};

// Sets `name`_B64, and `name` unless the bytes have a NUL, which no variable can hold.
void SetBytesVariable(const std::string& name, const std::string& bytes,
                      std::map<std::string, std::string>* environment);

// Converts a waitpid status to the exit code, or to 128 plus the number of the fatal signal.
int ExitCodeOfStatus(int status);

// Main thread only: the kernel ends the child with the thread that started it.
class ChildProcess {
 public:
  // INVALID_ARGUMENT when the program cannot be run.
  static absl::StatusOr<ChildProcess> Start(const ChildOptions& options);

  [[nodiscard]] pid_t pid() const { return pid_; }
  // Returns the code as ExitCodeOfStatus does, or nullopt while the child runs.
  std::optional<int> ExitCode();
  void Signal(int number) const;

 private:
  explicit ChildProcess(pid_t pid) : pid_(pid) {}

  pid_t pid_;
  std::optional<int> exit_code_;  // set once reaped; the pid may then be reused
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_PROCESS_CHILD_PROCESS_H_
