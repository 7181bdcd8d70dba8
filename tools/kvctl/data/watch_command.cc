#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <csignal>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "quorate/watch.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/event_text.h"
#include "tools/kvctl/data/resume_file.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/process/child_process.h"
#include "tools/kvctl/process/filter_program.h"
#include "tools/kvctl/process/signals.h"
#include "tools/kvctl/process/supervisor.h"

namespace quorate::kvctl {
namespace {

struct WatchFlags {
  std::string keyspace;
  std::optional<std::string> key{};
  std::string prefix;
  std::string begin;
  std::string end;
  std::string routing_key;
  bool from_now = false;
  bool keys_only = false;
  bool fail_on_gap = false;
  uint64_t count = 0;  // 0: without end
  bool until_ready = false;
  std::string resume_file;           // empty: none
  std::vector<std::string> program;  // with its arguments; empty: events are printed
};

constexpr std::chrono::milliseconds kWatchTick(100);
// A serving node sends a message every 5 s.
constexpr std::chrono::seconds kWatchSilenceMax(8);
// After a signal, the reader has this long to take the rest of the current line.
constexpr std::chrono::seconds kLineEndTimeMax(1);
// From SIGTERM to SIGKILL, for what an interrupted command leaves running.
constexpr std::chrono::seconds kOrphanKillAfter(1);
constexpr size_t kStalledNamedMax = 8;

absl::StatusOr<WatchedKeys> WatchedKeysOf(const WatchFlags& flags, Encoding encoding) {
  WatchedKeys keys{.keyspace = flags.keyspace};
  const std::string key = flags.key.value_or("");
  for (const auto& [name, typed, bytes] :
       std::vector<std::tuple<std::string_view, std::string, std::string*>>{
           {"KEY", key, &keys.range.key},
           {"--prefix", flags.prefix, &keys.range.prefix},
           {"--begin", flags.begin, &keys.range.begin},
           {"--end", flags.end, &keys.range.end},
           {"--routing-key", flags.routing_key, &keys.range.routing_key}}) {
    RETURN_IF_ERROR(ReadNamedBytes(name, typed, encoding, bytes));
  }
  // A variable of a script that was not set must not mean all keys.
  if (flags.key && keys.range.key.empty()) {
    return absl::InvalidArgumentError("KEY is empty; leave it out to watch the whole keyspace");
  }
  return keys;
}

// One run of `kvctl watch`, from the moment at which signals are caught. The steps return a status
// where the watch is to end.
class WatchRun {
 public:
  WatchRun(Context& context, const WatchFlags& flags, WatchedKeys keys, ResumePoint point)
      : context_(context), flags_(flags), keys_(std::move(keys)), saved_(std::move(point)) {}

  absl::Status Run(client::Watch& watch) {
    std::optional<absl::Status> end;
    while (!end) {
      const auto asked = std::chrono::steady_clock::now();
      std::optional<client::WatchUpdate> update;
      while (!(end = Poll()) && !(update = watch.NextFor(kWatchTick))) {
        if (std::chrono::steady_clock::now() - asked > kWatchSilenceMax &&
            !std::exchange(waiting_, true)) {
          context_.Notify("waiting", "no node serves the watch; waiting");
        }
      }
      if (update) {
        end = update->ok() ? Take(*std::move(update)) : FailOf(*std::move(update));
      }
    }
    if (signal_ != 0) {
      end = ExitWith(context_.Report(*end));
      EndBySignal(signal_);
    }
    return *end;
  }

 private:
  std::optional<CaughtSignal> Wait(std::chrono::milliseconds time, pollfd* also) {
    const auto caught = NextSignal(time, also);
    if (caught) {
      signal_ = caught->number;
    }
    return caught;
  }

  // Checks for a signal or a closed pipe: `| head -1` must end without another change.
  std::optional<absl::Status> Poll() {
    pollfd output = {flags_.program.empty() ? STDOUT_FILENO : -1, 0, 0};
    Wait(std::chrono::milliseconds(0), &output);
    if (signal_ != 0 || (output.revents & (POLLERR | POLLHUP)) != 0) {
      return absl::OkStatus();
    }
    return std::nullopt;
  }

  absl::Status FailOf(client::WatchUpdate failed) {
    const bool gone = failed.exact_reason() == client::ExactReason::kChangesGone;
    std::string message(failed.status.message());
    if (!saved_.token.empty() && (gone || failed.reason == client::Reason::kInvalidArgument)) {
      message += fmt::format("; remove {} to start again", flags_.resume_file);
    }
    if (gone) {
      return CommandError(kExitRefused, "changes-gone", message);
    }
    failed.status = absl::Status(failed.status.code(), message);
    return context_.Check(failed);
  }

  void ReportState(const std::vector<uint32_t>& stalled) {
    const bool was_held_up = std::exchange(waiting_, false) || !stalled_.empty();
    if (stalled.empty() && was_held_up) {
      context_.Notify("served", "the watch is served again");
    } else if (stalled != stalled_) {
      std::vector<std::string> names;
      for (const uint32_t partition : stalled) {
        names.push_back(fmt::to_string(partition));
      }
      context_.Notify("stalled", fmt::format("stalled, their changes come later: partitions {}",
                                             FirstOf(names, kStalledNamedMax, names.size())));
    }
    stalled_ = stalled;
  }

  std::optional<absl::Status> Save(ResumePoint point) {
    if (flags_.resume_file.empty() || point == saved_) {
      return std::nullopt;
    }
    if (const absl::Status status = SaveResumePoint(flags_.resume_file, keys_, point);
        !status.ok()) {
      return CommandError(kExitRefused, "resume-file", std::string(status.message()));
    }
    saved_ = std::move(point);
    return std::nullopt;
  }

  // A resumed watch reads the initial state afresh, and so may not repeat the same keys.
  [[nodiscard]] bool MayTear(const std::vector<client::WatchEvent>& events) const {
    bool ready = saved_.ready;
    for (const client::WatchEvent& event : events) {
      if (!IsOfAKey(event)) {
        ready = ready && event.kind != client::WatchEvent::Kind::kReset;
      } else if (!ready) {
        return true;
      }
    }
    return false;
  }

  std::optional<absl::Status> Take(client::WatchUpdate update) {
    using Kind = client::WatchEvent::Kind;
    ReportState(update.stalled_partitions);
    if (saved_.torn) {
      update.events.insert(update.events.begin(), client::WatchEvent{.kind = Kind::kReset});
    }
    ResumePoint point{.token = update.resume_token, .ready = saved_.ready};
    if (auto end = MayTear(update.events) ? Save({.torn = true}) : std::nullopt) {
      return end;
    }
    bool enough = false;
    for (const client::WatchEvent& event : update.events) {
      if (auto end = Deliver(event)) {
        return end;
      }
      if (IsOfAKey(event)) {
        enough = ++reported_ == flags_.count || enough;
      } else {
        point.ready = event.kind == Kind::kReady;
        enough = enough || (point.ready && flags_.until_ready);
      }
      // A resume token cannot point into the middle of a message.
      if (enough && flags_.resume_file.empty()) {
        return absl::OkStatus();
      }
    }
    if (!flags_.resume_file.empty() && flags_.program.empty() && !update.events.empty()) {
      fdatasync(STDOUT_FILENO);  // where it is a file, the token must not outlast its lines
    }
    if (auto end = Save(std::move(point))) {
      return end;
    }
    return enough ? std::optional<absl::Status>(absl::OkStatus()) : std::nullopt;
  }

  std::optional<absl::Status> Deliver(const client::WatchEvent& event) {
    if (signal_ != 0) {
      return absl::OkStatus();
    }
    if (flags_.program.empty() && context_.brief()) {
      return Print(EventWords(event, flags_.keys_only, context_.options().encoding));
    }
    if (flags_.program.empty()) {
      const std::string line =
          EventLine(event, {.keys_only = flags_.keys_only, .base64 = context_.base64()});
      return Print(context_.is_terminal() ? WithoutControls(line) : line);
    }
    return event.kind == client::WatchEvent::Kind::kReady ? std::nullopt : RunProgram(event);
  }

  // In pieces that cannot block, so that a reader that has stopped keeps no signal waiting.
  std::optional<absl::Status> Print(std::string_view line) {
    auto unsignalled = std::chrono::steady_clock::now();
    while (!line.empty()) {
      if (signal_ == 0) {
        unsignalled = std::chrono::steady_clock::now();
      } else if (std::chrono::steady_clock::now() - unsignalled > kLineEndTimeMax) {
        return absl::OkStatus();
      }
      pollfd output = {STDOUT_FILENO, POLLOUT, 0};
      Wait(kWatchTick, &output);
      if (output.revents == 0) {
        continue;
      }
      const ssize_t size =
          write(STDOUT_FILENO, line.data(), std::min<size_t>(line.size(), PIPE_BUF));
      if (size >= 0) {
        line.remove_prefix(static_cast<size_t>(size));
      } else if (errno == EPIPE) {
        return absl::OkStatus();
      } else if (errno != EAGAIN && errno != EINTR) {
        return CommandError(kExitRefused, "output",
                            "writing failed: " + std::generic_category().message(errno));
      }
    }
    return std::nullopt;
  }

  std::optional<absl::Status> RunProgram(const client::WatchEvent& event) {
    ChildOptions options{.command = flags_.program,
                         .environment = EventVariables(event),
                         .dropped = "KVCTL_EVENT_",
                         .input = MemoryFileWith(event.value)};
    if (options.input < 0) {
      return CommandError(kExitCannotRun, "cannot-run",
                          "cannot buffer the value: " + std::generic_category().message(errno));
    }
    options.environment["KVCTL_EVENT_KEYSPACE"] = flags_.keyspace;
    options.environment.merge(
        VariablesOfProgram(context_.options().endpoints, context_.options().credentials));
    auto program = ChildProcess::Start(options);
    close(options.input);
    if (!program.ok()) {
      return CommandError(kExitCannotRun, "cannot-run", std::string(program.status().message()));
    }
    std::optional<int> code;
    while (!(code = program->ExitCode())) {
      if (const auto caught = Wait(kWatchTick, nullptr)) {
        AdoptOrphans();  // only now: what earlier commands left running on purpose stays
        if (!caught->typed) {
          program->Signal(caught->number);
        }
      }
    }
    if (signal_ != 0) {
      StopDescendants(kOrphanKillAfter);
    }
    // Whatever the exit code of a command that was interrupted: it may not have done its work.
    if (auto ended = Poll()) {
      return ended;
    }
    if (*code == 0) {
      return std::nullopt;
    }
    const std::string of = IsOfAKey(event) ? " of " + Printable(event.key) : "";
    return CommandError(kExitRefused, "command-failed",
                        fmt::format("{} ended with exit code {} at the event '{}'{}",
                                    flags_.program[0], *code, client::PrintedText(event.kind), of));
  }

  Context& context_;
  const WatchFlags& flags_;
  const WatchedKeys keys_;
  ResumePoint saved_;      // what the resume file holds
  uint64_t reported_ = 0;  // events of keys
  int signal_ = 0;
  // The state last reported on standard error.
  bool waiting_ = false;
  std::vector<uint32_t> stalled_;
};

absl::Status RunWatch(Context& context, const WatchFlags& flags) {
  ASSIGN_OR_RETURN(const auto keys, WatchedKeysOf(flags, context.options().encoding));
  absl::StatusOr<ResumePoint> point = ResumePoint();
  if (!flags.resume_file.empty()) {
    point = LoadResumePoint(flags.resume_file, keys);
  }
  RETURN_IF_ERROR(AsUsage(point.status()));
  if (point->ready && flags.until_ready) {
    return UsageError(fmt::format(
        "--until-ready: the watch of {} was ready before, and would not end", flags.resume_file));
  }
  if (point->torn && flags.fail_on_gap) {
    return CommandError(
        kExitRefused, "changes-gone",
        fmt::format("the last run ended before the initial state was complete; remove {} to "
                    "start again",
                    flags.resume_file));
  }
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect(Use::kOwnWaits));
  // Fail on wrong endpoints instead of waiting for ever.
  RETURN_IF_ERROR(context.Check(client->GetClusterState(context.admin_options())));
  if (!CatchSignals({SIGHUP, SIGINT, SIGTERM})) {
    return CommandError(kExitRefused, "internal", "cannot create a pipe");
  }
  client::WatchOptions options;
  options.from_now = flags.from_now && !point->torn;
  options.resume_token = point->token;
  options.fail_on_gap = flags.fail_on_gap;
  options.keys_only = flags.keys_only;
  client::Watch watch = client->keyspace(flags.keyspace).Watch(keys.range, options);
  return WatchRun(context, flags, keys, *point).Run(watch);
}

}  // namespace

void AddWatchCommand(Command& root) {
  auto& flags = root.NewFlags<WatchFlags>();
  Command& watch = root.Add("watch", "Print current values, then each change; JSON lines if piped",
                            RunWatch, flags);
  watch.Argument("KEYSPACE", &flags.keyspace);
  watch.Argument("[KEY]", &flags.key, "only this key");
  watch.Argument("[PROGRAM]", AfterDashes{&flags.program},
                 "after --: run this for each event except ready, with KVCTL_EVENT_KIND, _KEY and "
                 "_VERSION set and the value as its input; a failure ends the watch");
  watch.Flag("--prefix", &flags.prefix, "only keys with this prefix").Excludes({"KEY"});
  watch.Flag("--begin", &flags.begin, "start of the range, inclusive")
      .Excludes({"KEY", "--prefix"});
  watch.Flag("--end", &flags.end, "end of the range, exclusive").Excludes({"KEY", "--prefix"});
  watch.Flag("--routing-key", &flags.routing_key, "only keys with this hash tag").Excludes({"KEY"});
  watch.Flag("--from-now", &flags.from_now, "skip the current values");
  watch.Flag("--keys-only", &flags.keys_only, "omit values");
  watch.Flag("--fail-on-gap", &flags.fail_on_gap,
             "fail instead of resetting if changes were missed");
  watch.Flag("--resume-file FILE", &flags.resume_file,
             "save the position here and resume from it; events may repeat");
  watch.Flag("--count N", &flags.count, "stop after N key events").NoEnvironment().Range(1);
  watch.Flag("--until-ready", &flags.until_ready, "stop after the current values");
  watch.examples = {
      {"kvctl watch config --prefix web/", "print the values, then ready, then each change"},
      {"kvctl watch jobs 'done{17}' --count 1", "wait until the key exists"},
      {"kvctl watch orders --from-now --resume-file orders.resume >> orders.jsonl",
       "continue where the last run ended; a line may repeat"},
      {"kvctl watch config nginx.conf -- ./install-and-reload",
       "run it now and on each change, with the value as its input"}};
}

}  // namespace quorate::kvctl
