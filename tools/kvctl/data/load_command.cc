#include <chrono>
#include <csignal>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>

#include "common/mutex.h"
#include "common/status_macros.h"
#include "common/step_pump.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

struct LoadFlags {
  std::string keyspace;
  std::string prefix = "load/";
  double seconds = 10;
  uint32_t clients = 4;
  uint32_t value_bytes = 64;
  std::string journal;
};

using SteadyClock = std::chrono::steady_clock;

// Refusals in a row after which the load gives up: the mistake is not a failure that heals.
constexpr int kRefusalsMax = 1000;

volatile std::sig_atomic_t interrupted = 0;

void OnSignal(int /*signal*/) { interrupted = 1; }

struct LoadSummary {
  uint64_t acknowledged = 0;
  uint64_t unknown = 0;
  uint64_t refused = 0;
  SteadyClock::duration longest_gap{};
};

// All writers of one load. A writer sends its next write when the last one has ended, from the
// client's thread.
class Load {
 public:
  Load(client::Keyspace keyspace, const LoadFlags& flags, std::chrono::nanoseconds timeout,
       std::FILE* journal)
      : keyspace_(std::move(keyspace)), flags_(flags), timeout_(timeout), journal_(journal) {}

  LoadSummary Run();
  // The refusal that made it give up; OK: it did not.
  [[nodiscard]] client::WriteResult gave_up() const ABSL_LOCKS_EXCLUDED(mutex_) {
    MutexLock lock(&mutex_);
    return gave_up_;
  }

 private:
  void WriteNext(uint32_t writer, uint64_t number);
  // True: go on.
  bool OnAnswer(const std::string& key, const std::string& value, const client::WriteResult& result)
      ABSL_LOCKS_EXCLUDED(mutex_);
  void NoteGap(SteadyClock::time_point now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const client::Keyspace keyspace_;
  const LoadFlags flags_;
  const std::chrono::nanoseconds timeout_;

  mutable Mutex mutex_;
  CondVar changed_;
  std::FILE* const journal_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  uint32_t running_ ABSL_GUARDED_BY(mutex_) = 0;
  int refusals_in_a_row_ ABSL_GUARDED_BY(mutex_) = 0;
  LoadSummary summary_ ABSL_GUARDED_BY(mutex_);
  SteadyClock::time_point last_acknowledged_ ABSL_GUARDED_BY(mutex_);
  client::WriteResult gave_up_ ABSL_GUARDED_BY(mutex_);
};

void Load::WriteNext(uint32_t writer, uint64_t number) {
  const std::string key = fmt::format("{}{}-{:08}", flags_.prefix, writer, number);
  std::string value = fmt::format("{}:{}:", writer, number);
  if (value.size() < flags_.value_bytes) {
    value.resize(flags_.value_bytes, 'v');
  }
  client::WriteOptions options;
  options.timeout = timeout_;
  keyspace_.PutAsync(key, value, options,
                     [this, writer, number, key, value](const client::WriteResult& result) {
                       if (OnAnswer(key, value, result)) {
                         // The client may run this callback inside PutAsync, so avoid recursion.
                         StepPump::Run([this, writer, number] { WriteNext(writer, number + 1); });
                       }
                     });
}

bool Load::OnAnswer(const std::string& key, const std::string& value,
                    const client::WriteResult& result) {
  const auto now = SteadyClock::now();
  MutexLock lock(&mutex_);
  const char* outcome = "refused";
  if (result.ok()) {
    outcome = "acknowledged";
    ++summary_.acknowledged;
    NoteGap(now);
    last_acknowledged_ = now;
    refusals_in_a_row_ = 0;
  } else if (result.outcome == client::Outcome::kUnknown) {
    outcome = "unknown";
    ++summary_.unknown;
  } else {
    ++summary_.refused;
    if (++refusals_in_a_row_ >= kRefusalsMax && gave_up_.ok()) {
      gave_up_ = result;
      stopping_ = true;
    }
  }
  if (journal_ != nullptr) {
    Json line;
    SetBytes(line, "key", key, false);
    line["value"] = value;
    line["outcome"] = outcome;
    fmt::print(journal_, "{}\n", line.dump());
  }
  if (!stopping_) {
    return true;
  }
  // With the lock held: the load may be gone as soon as its last writer has ended.
  --running_;
  changed_.NotifyAll();
  return false;
}

void Load::NoteGap(SteadyClock::time_point now) {
  if (now - last_acknowledged_ > summary_.longest_gap) {
    summary_.longest_gap = now - last_acknowledged_;
  }
}

LoadSummary Load::Run() {
  const auto began = SteadyClock::now();
  {
    MutexLock lock(&mutex_);
    last_acknowledged_ = began;
    running_ = flags_.clients;
  }
  for (uint32_t writer = 0; writer < flags_.clients; ++writer) {
    WriteNext(writer, 0);
  }
  const auto end = began + std::chrono::duration_cast<SteadyClock::duration>(
                               std::chrono::duration<double>(flags_.seconds));
  MutexLock lock(&mutex_);
  while (!stopping_ && interrupted == 0 && SteadyClock::now() < end) {
    changed_.WaitFor(&mutex_, std::chrono::milliseconds(50));
  }
  if (!stopping_) {
    // A silence that lasts until the end counts too.
    NoteGap(SteadyClock::now());
  }
  stopping_ = true;
  while (running_ > 0) {
    changed_.Wait(&mutex_);
  }
  return summary_;
}

void PrintSummary(Context& context, const LoadSummary& summary, double seconds) {
  const auto gap_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(summary.longest_gap).count();
  context.PrintRow({"acknowledged", "unknown", "refused", "longest_gap_ms", "seconds"},
                   {{"acknowledged", summary.acknowledged},
                    {"unknown", summary.unknown},
                    {"refused", summary.refused},
                    {"longest_gap_ms", gap_ms},
                    {"seconds", seconds, "seconds", fmt::format("{:.1f}", seconds)}});
}

absl::Status RunLoad(Context& context, LoadFlags flags) {
  if (context.options().is_encoding_typed() && context.options().typed_flags.contains("--prefix")) {
    auto prefix = Decode(flags.prefix, context.options().encoding);
    if (!prefix.ok()) {
      return UsageError("--prefix: " + std::string(prefix.status().message()));
    }
    flags.prefix = *std::move(prefix);
  }
  std::FILE* journal = nullptr;
  if (!flags.journal.empty()) {
    journal = std::fopen(flags.journal.c_str(), "w");
    if (journal == nullptr) {
      return UsageError("--journal: cannot write " + flags.journal);
    }
  }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> closer(
      journal, [](std::FILE* file) { return file == nullptr ? 0 : std::fclose(file); });
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect(Use::kOwnWaits));
  std::signal(SIGTERM, OnSignal);
  std::signal(SIGINT, OnSignal);
  const auto began = SteadyClock::now();
  Load load(client->keyspace(flags.keyspace), flags, context.options().timeout, journal);
  const LoadSummary summary = load.Run();
  PrintSummary(context, summary, std::chrono::duration<double>(SteadyClock::now() - began).count());
  if (const auto gave_up = load.gave_up(); !gave_up.ok()) {
    if (summary.acknowledged + summary.unknown > 0) {
      context.NoteApplied("the summary counts the earlier writes");
    }
    return context.Check(gave_up);
  }
  if (journal != nullptr && (std::fflush(journal) != 0 || std::ferror(journal) != 0)) {
    return UsageError("--journal: writing it failed");
  }
  return absl::OkStatus();
}

}  // namespace

void AddLoadCommand(Command& root) {
  auto& flags = root.NewFlags<LoadFlags>();
  Command& load = root.Add("load", "Generate writes and count their outcomes", RunLoad, flags);
  load.Argument("KEYSPACE", &flags.keyspace);
  load.Flag("--prefix", &flags.prefix, "prefix of the generated keys").Default(flags.prefix);
  load.Flag("--seconds", &flags.seconds, "how long to run")
      .Positive()
      .Default(fmt::to_string(flags.seconds));
  load.Flag("--clients", &flags.clients, "number of sequential writers")
      .Range(1, 65536)
      .Default(fmt::to_string(flags.clients));
  load.Flag("--value-bytes SIZE", &flags.value_bytes, "size of each value")
      .WithSizeUnits()
      .Range(0, 16 << 20)
      .Default(fmt::to_string(flags.value_bytes));
  load.Flag("--journal", &flags.journal, "log each write to this file as a line of JSON");
  load.examples = {
      {"kvctl load orders --prefix try/ --seconds 30 --clients 8", "run eight writers for 30s"}};
}

}  // namespace quorate::kvctl
