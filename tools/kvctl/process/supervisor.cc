#include "tools/kvctl/process/supervisor.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <map>
#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/cli/exit_code.h"
#include "tools/kvctl/process/signals.h"

// Over the socket, kvctl sends deadlines and negated signal numbers; closing it stops everything.
// The supervisor replies once: kEndedText, kLateText, or why the command cannot be run.

namespace quorate::kvctl {
namespace {

constexpr std::string_view kEndedText = "ended";
constexpr std::string_view kLateText = "late";
constexpr std::chrono::milliseconds kSupervisorTick(50);
// What outlives SIGKILL for so long is another user's, or hangs in the kernel.
constexpr std::chrono::seconds kKillingTimeMax(5);
// The socket, and SupervisorTimes.
constexpr size_t kSupervisorNumbers = 4;

// 0: it is gone.
pid_t ParentOfProcess(pid_t pid) {
  const int file = open(fmt::format("/proc/{}/stat", pid).c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    return 0;
  }
  char text[256] = {};
  [[maybe_unused]] const ssize_t size = read(file, text, sizeof(text) - 1);
  close(file);
  // "17 (a name) S 16 …", and a name may hold anything.
  const std::string_view line(text);
  const size_t name_end = line.rfind(')');
  return name_end == std::string_view::npos || name_end + 4 >= line.size()
             ? 0
             : std::atoi(text + name_end + 4);
}

// Parents first: a shell that sees its child end would go on to its next line.
std::vector<pid_t> Descendants() {
  std::multimap<pid_t, pid_t> children;
  if (DIR* const directory = opendir("/proc")) {
    while (const dirent* const entry = readdir(directory)) {
      if (const pid_t pid = std::atoi(entry->d_name); pid > 0) {
        children.emplace(ParentOfProcess(pid), pid);
      }
    }
    closedir(directory);
  }
  std::vector<pid_t> found = {getpid()};
  for (size_t i = 0; i < found.size(); ++i) {
    const auto [first, last] = children.equal_range(found[i]);
    for (auto child = first; child != last; ++child) {
      found.push_back(child->second);
    }
    children.erase(first, last);
  }
  found.erase(found.begin());
  return found;
}

// The command and all below it. Orphans become children of this process, so none gets away.
class ProcessTree {
 public:
  // `command`: 0 where it is not known.
  explicit ProcessTree(pid_t command) : command_(command) {}

  [[nodiscard]] std::optional<int> exit_code() const { return exit_code_; }

  // False: nobody is left.
  bool Reap() {
    int status = 0;
    pid_t pid = 0;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
      if (pid == command_ && !exit_code_) {
        exit_code_ = ExitCodeOfStatus(status);
      }
    }
    return pid == 0;
  }

  void SignalCommand(int number) const {
    if (command_ > 0 && !exit_code_) {
      kill(command_, number);
    }
  }

  // `kill_at`: of BootTimeNow.
  void Stop(std::chrono::milliseconds kill_at) {
    for (const pid_t pid : Descendants()) {
      kill(pid, SIGTERM);
      kill(pid, SIGCONT);
    }
    while (Reap() && BootTimeNow() < kill_at + kKillingTimeMax) {
      if (BootTimeNow() >= kill_at) {
        SignalCommand(SIGKILL);
        for (const pid_t pid : Descendants()) {
          kill(pid, SIGKILL);
        }
      }
      const auto left = kill_at - BootTimeNow();
      NextSignal(left.count() > 0 ? std::min(left, kSupervisorTick) : kSupervisorTick);
    }
  }

 private:
  const pid_t command_;
  std::optional<int> exit_code_;
};

bool AsksToEnd(int number) { return number != SIGUSR1 && number != SIGUSR2; }

bool IsLate(const SupervisorTimes& times) {
  return BootTimeNow() >= times.deadline - times.warning;
}

enum class StopCause : uint8_t { kItsOwnEnd, kInterrupted, kLate };

// Until the command has ended or must end. Moves the deadline as kvctl says.
StopCause Supervise(ProcessTree& tree, int line, SupervisorTimes* times) {
  bool asked_to_end = false;
  while (!tree.exit_code()) {
    pollfd readable = {line, POLLIN, 0};
    // What is sent to the whole process group has reached the command by itself.
    const auto caught = NextSignal(kSupervisorTick, &readable);
    asked_to_end = asked_to_end || (caught && AsksToEnd(caught->number));
    int64_t number = 0;
    ssize_t size = 0;
    while ((size = recv(line, &number, sizeof(number), MSG_DONTWAIT)) > 0) {
      if (number >= 0) {
        times->deadline = std::chrono::milliseconds(number);
      } else {
        asked_to_end = asked_to_end || AsksToEnd(static_cast<int>(-number));
        tree.SignalCommand(static_cast<int>(-number));
      }
    }
    if (size == 0 || (errno != EAGAIN && errno != EINTR)) {
      return StopCause::kInterrupted;
    }
    tree.Reap();
    if (!tree.exit_code() && IsLate(*times)) {
      return StopCause::kLate;
    }
  }
  const auto last = NextSignal(std::chrono::milliseconds(0));
  // A command that was killed had no chance to end what it started.
  return asked_to_end || (last && AsksToEnd(last->number)) || tree.exit_code() > 128
             ? StopCause::kInterrupted
             : StopCause::kItsOwnEnd;
}

void SendToSupervisor(int line, int64_t number) {
  send(line, &number, sizeof(number), MSG_DONTWAIT | MSG_NOSIGNAL);
}

}  // namespace

std::chrono::milliseconds BootTimeNow() {
  timespec now = {};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::milliseconds(now.tv_nsec / 1'000'000);
}

void AdoptOrphans() { prctl(PR_SET_CHILD_SUBREAPER, 1); }

void StopDescendants(std::chrono::milliseconds kill_after) {
  ProcessTree(0).Stop(BootTimeNow() + kill_after);
}

absl::StatusOr<std::unique_ptr<Supervisor>> Supervisor::Start(ChildOptions command,
                                                              SupervisorTimes times) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return absl::InternalError("cannot create a socket");
  }
  AdoptOrphans();  // in case the supervisor is killed
  command.command.insert(
      command.command.begin(),
      {"/proc/self/exe", std::string(kSupervisorArgument), fmt::to_string(ends[1]),
       fmt::to_string(times.deadline.count()), fmt::to_string(times.warning.count()),
       fmt::to_string(times.kill_after.count())});
  command.inherited = ends[1];
  const auto process = ChildProcess::Start(command);
  close(ends[1]);
  if (!process.ok()) {
    close(ends[0]);
    return process.status();
  }
  return std::make_unique<Supervisor>(*process, ends[0], times.kill_after);
}

Supervisor::~Supervisor() { close(line_); }

void Supervisor::SetDeadline(std::chrono::milliseconds deadline) const {
  SendToSupervisor(line_, deadline.count());
}

void Supervisor::ForwardSignal(int number) const { SendToSupervisor(line_, -number); }

void Supervisor::Stop() const {
  shutdown(line_, SHUT_WR);
  process_.Signal(SIGCONT);
}

std::optional<SupervisedExit> Supervisor::End() {
  const std::optional<int> code = process_.ExitCode();
  if (!code) {
    return std::nullopt;
  }
  char bytes[1024];
  ssize_t size = recv(line_, bytes, sizeof(bytes), MSG_DONTWAIT);
  if (size < 0 && errno == ECONNRESET) {  // reported once, if it left deadlines unread
    size = recv(line_, bytes, sizeof(bytes), MSG_DONTWAIT);
  }
  const std::string text(bytes, size > 0 ? static_cast<size_t>(size) : 0);
  if (text.empty()) {
    StopDescendants(kill_after_);
  }
  const bool late = text == kLateText;
  return SupervisedExit{
      .exit_code = *code, .late = late, .cannot_run = late || text == kEndedText ? "" : text};
}

int RunSupervisor(const std::vector<std::string>& words) {
  if (words.size() <= kSupervisorNumbers) {
    return kExitUsage;
  }
  const int line = std::atoi(words[0].c_str());
  const auto time_at = [&words](size_t place) {
    return std::chrono::milliseconds(std::atoll(words[place].c_str()));
  };
  SupervisorTimes times{.deadline = time_at(1), .warning = time_at(2), .kill_after = time_at(3)};
  const auto end_with = [line](std::string_view text, int code) {
    send(line, text.data(), text.size(), MSG_NOSIGNAL);
    return code;
  };
  if (fcntl(line, F_SETFD, FD_CLOEXEC) != 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
      !CatchSignals({SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2})) {
    return end_with("the command cannot be supervised on this system", kExitCannotRun);
  }
  prctl(PR_SET_NAME, "lock-keeper");
  if (IsLate(times)) {
    return end_with(kLateText, kExitLockLost);
  }
  const auto command = ChildProcess::Start(
      {.command = {words.begin() + kSupervisorNumbers, words.end()}, .killed_with_parent = true});
  if (!command.ok()) {
    return end_with(std::string(command.status().message()), kExitCannotRun);
  }
  ProcessTree tree(command->pid());
  const StopCause until = Supervise(tree, line, &times);
  if (until != StopCause::kItsOwnEnd) {
    tree.Stop(std::min(BootTimeNow() + times.kill_after, times.deadline));
  }
  return end_with(until == StopCause::kLate ? kLateText : kEndedText,
                  tree.exit_code().value_or(128 + SIGKILL));
}

}  // namespace quorate::kvctl
