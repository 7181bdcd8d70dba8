// The supervisor is a process between `kvctl lock` and its command. It stops the command and all
// descendants when kvctl asks or is killed, and before the lock expires.
//
// A separate process group would be simpler, but would take the terminal from the command or from
// the rest of kvctl's pipeline, and could not act for a kvctl that is dead or stopped.
#ifndef TOOLS_KVCTL_PROCESS_SUPERVISOR_H_
#define TOOLS_KVCTL_PROCESS_SUPERVISOR_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kvctl/process/child_process.h"

namespace quorate::kvctl {

// The first argument with which kvctl starts itself as a supervisor.
inline constexpr std::string_view kSupervisorArgument = "__keep";

// Reads a clock that all processes share and that keeps running during suspend.
std::chrono::milliseconds BootTimeNow();

struct SupervisorTimes {
  std::chrono::milliseconds deadline{};    // the latest BootTimeNow for SIGKILL
  std::chrono::milliseconds warning{};     // SIGTERM comes this long before the deadline
  std::chrono::milliseconds kill_after{};  // from SIGTERM to SIGKILL, where there is time
};

struct SupervisedExit {
  int exit_code = 0;         // as ChildProcess::ExitCode
  bool late = false;         // it was stopped, or not started, because of the deadline
  std::string cannot_run{};  // why it was never started
};

// kvctl's handle to the supervisor process. Main thread only.
class Supervisor {
 public:
  static absl::StatusOr<std::unique_ptr<Supervisor>> Start(ChildOptions command,
                                                           SupervisorTimes times);

  // Takes ownership of the socket `line`.
  Supervisor(const ChildProcess& process, int line, std::chrono::milliseconds kill_after)
      : process_(process), line_(line), kill_after_(kill_after) {}
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  void SetDeadline(std::chrono::milliseconds deadline) const;
  // Signals only the command. If a termination signal ends it, its descendants are stopped too.
  void ForwardSignal(int number) const;
  // Sends SIGTERM to the command and its descendants, then SIGKILL.
  void Stop() const;
  // Returns nullopt while anything runs, and must not be called again after a result. If the
  // supervisor was killed, this stops the processes that it left.
  std::optional<SupervisedExit> End();

 private:
  ChildProcess process_;
  const int line_;
  const std::chrono::milliseconds kill_after_;
};

// Makes orphans among this process's descendants its children, so that none gets away.
void AdoptOrphans();
// Sends all descendants SIGTERM, and SIGKILL after `kill_after`, and waits for them.
void StopDescendants(std::chrono::milliseconds kill_after);

// The supervisor's main. `words` follow kSupervisorArgument. Returns the command's exit code.
int RunSupervisor(const std::vector<std::string>& words);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_PROCESS_SUPERVISOR_H_
