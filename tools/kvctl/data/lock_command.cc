#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "quorate/lock.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/output/ttl_text.h"
#include "tools/kvctl/process/signals.h"
#include "tools/kvctl/process/supervisor.h"

namespace quorate::kvctl {
namespace {

struct LockFlags {
  std::string keyspace;
  std::string name;
  std::string ttl = "15s";
  std::optional<std::string> wait{};  // unset: for ever
  bool no_wait = false;
  std::optional<std::string> value{};
  std::string kill_after = "1s";
  std::vector<std::string> program;  // with its arguments
};

constexpr std::chrono::milliseconds kLockTick(100);
// Below it kvctl's own pauses would lose the lock.
constexpr std::chrono::seconds kLockCommandTtlMin(1);

struct LockRequest {
  std::string name{};
  std::string value{};
  std::chrono::milliseconds ttl{};
  std::chrono::milliseconds kill_after{};
  std::optional<std::chrono::nanoseconds> wait_max{};
};

std::string HostAndPid() {
  char host[256] = {};
  gethostname(host, sizeof(host) - 1);
  return fmt::format("{}:{}", static_cast<const char*>(host), getpid());
}

absl::StatusOr<LockRequest> ParseLockFlags(const LockFlags& flags, Encoding encoding) {
  const auto ttl = ParseTtl(flags.ttl);
  if (!ttl.ok() || *ttl < kLockCommandTtlMin || *ttl > client::kLockTtlMax) {
    return absl::InvalidArgumentError("--ttl: a time with a unit, such as 15s or 2m; 1s to 1d");
  }
  const auto kill_after = ParseDuration(flags.kill_after);
  if (!kill_after) {
    return absl::InvalidArgumentError("--kill-after: a time such as 500ms or 5s, at most 24h");
  }
  LockRequest order{.value = HostAndPid(),
                    .ttl = *ttl,
                    .kill_after = std::chrono::ceil<std::chrono::milliseconds>(*kill_after)};
  if (flags.no_wait) {
    order.wait_max = std::chrono::nanoseconds(0);
  } else if (flags.wait) {
    order.wait_max = ParseDuration(*flags.wait);
    if (!order.wait_max) {
      return absl::InvalidArgumentError(
          "--wait: a time such as 30s or 5m, at most 24h; --no-wait tries once");
    }
  }
  RETURN_IF_ERROR(ReadNamedBytes("NAME", flags.name, encoding, &order.name));
  RETURN_IF_ERROR(flags.value ? ReadNamedBytes("--value", *flags.value, encoding, &order.value)
                              : absl::OkStatus());
  return order;
}

// The clock is read first, so that a pause in between makes it earlier.
std::chrono::milliseconds DeadlineOf(const client::Lock& lock) {
  const std::chrono::milliseconds now = BootTimeNow();
  return now + std::chrono::floor<std::chrono::milliseconds>(lock.held_for());
}

// One run of `kvctl lock`, from the moment at which signals are caught.
class LockedRun {
 public:
  LockedRun(Context& context, const LockFlags& flags, LockRequest order, client::Keyspace keyspace)
      : context_(context),
        flags_(flags),
        order_(std::move(order)),
        keyspace_(std::move(keyspace)) {}

  absl::Status Run() {
    client::LockResult taken = Take();
    int code = 128 + signal_;
    if (signal_ == 0) {
      // The error is printed now, because the release may take long and a signal may end kvctl.
      code = context_.Report(taken.ok() ? Hold(taken.lock) : FailToTake(taken));
    }
    const client::Result released = taken.lock.Release();
    if (has_run_ && code != kExitLockLost && taken.lock.lost()) {
      code = context_.Report(FailAsLost("the command has ended meanwhile", "unknown"));
    }
    if (!released.ok() && code != kExitLockLost) {
      context_.Notify("not-released",
                      fmt::format("{} may stay taken for {}: {}", Name(), TtlText(order_.ttl),
                                  std::string(released.status.message())));
    }
    if (signal_ != 0 && signal_ != SIGQUIT && code == 128 + signal_) {
      EndBySignal(signal_);
    }
    return ExitWith(code);
  }

 private:
  [[nodiscard]] std::string Name() const {
    return Printable(Encode(order_.name, context_.options().encoding));
  }

  [[nodiscard]] std::string HeldBy(const std::string& holder) const {
    return holder.empty()
               ? fmt::format("{} is held by another client, or others wait for it", Name())
               : fmt::format("{} is held by {}", Name(), Printable(holder));
  }

  // On another thread, so that a signal takes this one out of the queue.
  client::LockResult Take() {
    std::stop_source stop;
    bool waited = false;
    const auto on_wait = [&](const client::Result& cause, const std::string& holder) {
      waited = true;
      const bool is_held = cause.reason == client::Reason::kConditionFalse;
      context_.Notify("waiting", (is_held ? HeldBy(holder) : std::string(cause.status.message())) +
                                     "; waiting");
    };
    const client::LockOptions options{.value = order_.value,
                                      .wait_max = order_.wait_max,
                                      .on_lost = WakeSignalWait,
                                      .stop = stop.get_token(),
                                      .on_wait = on_wait};
    auto result = std::async(std::launch::async, [&] {
      return client::Lock::Acquire(keyspace_, order_.name, order_.ttl, options);
    });
    bool ended = false;
    while (!ended) {
      ended = result.wait_for(kLockTick) == std::future_status::ready;
      if (const auto caught = NextSignal(std::chrono::milliseconds(0))) {
        signal_ = caught->number;
        stop.request_stop();
      }
    }
    client::LockResult taken = result.get();
    if (taken.ok() && waited && signal_ == 0) {
      context_.Notify("taken", fmt::format("took {}", Name()));
    }
    return taken;
  }

  absl::Status FailToTake(const client::LockResult& taken) {
    if (taken.reason == client::Reason::kConditionFalse) {
      return CommandError(kExitLockHeld, "lock-held",
                          HeldBy(taken.holder) + "; the command was not run");
    }
    return context_.Check(taken);
  }

  [[nodiscard]] ChildOptions CommandOf(const client::Lock& lock) const {
    ChildOptions command{.command = flags_.program,
                         .environment = VariablesOfProgram(context_.options().endpoints,
                                                           context_.options().credentials),
                         .dropped = "KVCTL_LOCK_"};
    command.environment["KVCTL_LOCK_KEYSPACE"] = flags_.keyspace;
    command.environment["KVCTL_LOCK_TOKEN"] = lock.token().ToHex();
    SetBytesVariable("KVCTL_LOCK_KEY", lock.key(), &command.environment);
    SetBytesVariable("KVCTL_LOCK_PREFIX", lock.KeyBeside(""), &command.environment);
    return command;
  }

  absl::Status Hold(const client::Lock& lock) {
    if (!lock.held()) {
      return FailAsLost("the command was not run", "not-done");
    }
    // The lock is renewed every third of its ttl, so a healthy one never reaches the warning.
    const auto started =
        Supervisor::Start(CommandOf(lock), {.deadline = DeadlineOf(lock),
                                            .warning = std::min(order_.kill_after, order_.ttl / 3),
                                            .kill_after = order_.kill_after});
    if (!started.ok()) {
      return CommandError(kExitCannotRun, "cannot-run", std::string(started.status().message()));
    }
    Supervisor& supervisor = **started;
    std::optional<SupervisedExit> end;
    while (!(end = supervisor.End())) {
      if (lock.held()) {
        supervisor.SetDeadline(DeadlineOf(lock));
      } else {
        supervisor.Stop();
      }
      if (const auto caught = NextSignal(kLockTick)) {
        signal_ = caught->number;
        if (!caught->typed) {
          supervisor.ForwardSignal(caught->number);
        }
      }
    }
    // Ctrl-C may have ended the command before the loop saw the signal.
    if (const auto caught = NextSignal(std::chrono::milliseconds::zero())) {
      signal_ = caught->number;
    }
    if (!end->cannot_run.empty()) {
      return CommandError(kExitCannotRun, "cannot-run", end->cannot_run);
    }
    has_run_ = true;
    if (end->late || !lock.held()) {
      return FailAsLost("the command was stopped, or has ended meanwhile", "unknown");
    }
    return ExitWith(end->exit_code);
  }

  absl::Status FailAsLost(std::string_view what, std::string_view outcome) {
    return CommandError(
        {.code = kExitLockLost,
         .reason = "lock-lost",
         .outcome = std::string(outcome),
         .message = fmt::format("{} may be lost: it was not renewed in time, or its key was "
                                "changed; {}",
                                Name(), what)});
  }

  Context& context_;
  const LockFlags& flags_;
  const LockRequest order_;
  const client::Keyspace keyspace_;
  int signal_ = 0;        // the last that came
  bool has_run_ = false;  // the command
};

// Exits with the program's exit code, or ends the process by the signal that ended the program.
absl::Status RunLock(Context& context, const LockFlags& flags) {
  ASSIGN_OR_RETURN(auto order, ParseLockFlags(flags, context.options().encoding));
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect(Use::kOwnWaits));
  // Fail on wrong endpoints instead of waiting for ever.
  client::AdminOptions options = context.admin_options();
  if (flags.wait) {
    // As in the library, even a very short wait allows a request one second.
    const std::chrono::nanoseconds least = std::chrono::seconds(1);
    options.timeout = std::min(options.timeout, std::max(order.wait_max.value_or(least), least));
  }
  RETURN_IF_ERROR(context.Check(client->GetClusterState(options)));
  if (!CatchSignals({SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2})) {
    return CommandError(kExitRefused, "internal", "cannot create a pipe");
  }
  return LockedRun(context, flags, std::move(order), client->keyspace(flags.keyspace)).Run();
}

}  // namespace

void AddLockCommand(Command& root) {
  auto& flags = root.NewFlags<LockFlags>();
  Command& lock = root.Add("lock", "Run a command while holding a lock", RunLock, flags);
  lock.Argument("KEYSPACE", &flags.keyspace);
  lock.Argument("NAME", &flags.name, "the lock's key");
  lock.Argument("PROGRAM", AfterDashes{&flags.program},
                "after --: runs with KVCTL_LOCK_KEY, _TOKEN and _PREFIX set, and is stopped if the "
                "lock may be lost; kvctl exits with its code");
  lock.Flag("--ttl TIME", &flags.ttl, "how long the lock outlasts a dead holder")
      .NoEnvironment()
      .Default(flags.ttl);
  lock.Flag("--wait TIME", &flags.wait, "give up after this time; default: never").NoEnvironment();
  lock.Flag("--no-wait", &flags.no_wait, "try once").NoEnvironment().Excludes({"--wait"});
  lock.Flag("--value VALUE", &flags.value,
            "the holder's name, shown to waiters; default: HOST:PID");
  lock.Flag("--kill-after TIME", &flags.kill_after,
            "time from SIGTERM to SIGKILL when stopping the command")
      .Default(flags.kill_after);
  lock.examples = {
      {"kvctl lock locks migrate -- ./migrate --all", "wait for the lock, then run"},
      {"kvctl lock locks report --no-wait -- ./report", "exit with 9 if the lock is held"},
      {"kvctl lock locks scheduler --ttl 5s --value web-3 -- ./scheduler",
       "run one of many instances; if its machine dies, the next starts 5s later"}};
}

}  // namespace quorate::kvctl
