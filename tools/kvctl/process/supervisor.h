// The process between `kvctl lock` and its command. It stops the command, with all that this has
// started, when kvctl says so or is killed, and before the lock runs out.
//
// A process group of its own would be simpler, but would take the terminal from the command or from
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

// The first word of the command line with which kvctl starts itself as a keeper.
inline constexpr std::string_view kKeeperWord = "__keep";

// Of all processes of the machine, and goes on while it sleeps.
std::chrono::milliseconds BootTimeNow();

struct KeeperTimes {
  std::chrono::milliseconds deadline{};    // of BootTimeNow: SIGKILL comes then at the latest
  std::chrono::milliseconds warning{};     // SIGTERM comes so long before it
  std::chrono::milliseconds kill_after{};  // from SIGTERM to SIGKILL, where there is time
};

struct KeptEnd {
  int exit_code = 0;         // as ChildProcess::ExitCode
  bool late = false;         // it was stopped, or not started, because of the deadline
  std::string cannot_run{};  // why it was never started
};

// kvctl's side. Main thread only.
class Keeper {
 public:
  static absl::StatusOr<std::unique_ptr<Keeper>> Start(ChildOptions command, KeeperTimes times);

  // Takes `line`, a socket, over.
  Keeper(const ChildProcess& process, int line, std::chrono::milliseconds kill_after)
      : process_(process), line_(line), kill_after_(kill_after) {}
  ~Keeper();
  Keeper(const Keeper&) = delete;
  Keeper& operator=(const Keeper&) = delete;

  void SetDeadline(std::chrono::milliseconds deadline) const;
  // To the command itself. If it ends after a signal that asks for that, what it leaves is stopped.
  void PassOn(int number) const;
  // SIGTERM to all, then SIGKILL.
  void Stop() const;
  // Unset: something still runs. Not to be asked again once it was set. Where the keeper was
  // killed, this stops what it has left.
  std::optional<KeptEnd> End();

 private:
  ChildProcess process_;
  const int line_;
  const std::chrono::milliseconds kill_after_;
};

// Makes orphans among this process's descendants its children, so that none gets away.
void AdoptOrphans();
// Sends all descendants SIGTERM, and SIGKILL after `kill_after`, and waits for them.
void StopDescendants(std::chrono::milliseconds kill_after);

// The keeper's side: `words` are those behind kKeeperWord. Returns the command's exit code.
int RunKeeper(const std::vector<std::string>& words);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_PROCESS_SUPERVISOR_H_
