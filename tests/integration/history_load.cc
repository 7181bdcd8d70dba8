// history_load HOST:PORT,… KEYSPACE FILE SEED [--workload W] [--users N]
//              [--guest NUMBER:NAME] [--with FILE]… [--resp HOST:PORT,…]
//
// Logical clients use an empty keyspace through the client library, until SIGINT. Then all keys are
// read, the history of what each client saw is written to FILE (docs/internals/formats.md) and
// checked as the simulator checks its own. Prints counts, and what each checker said, as JSON.
//   register   read, write, delete, compare and set few hot keys, increment counters; the default
//   quorum     read, write and delete few hot keys of a quorum keyspace with atomic keys
//   append     read lists and append to them in atomic batches, several at one moment
//   set        add elements, and look at all there are
//   bank       move money between accounts, look at all of them
//   session    read and write few hot keys in sessions, through any replica
//   latest     as quorum without atomic keys: of concurrent values the latest stays
//   siblings   the same where all concurrent values stay
//   append-across, bank-across
//              as append and bank, but across partitions, in transactions
//   redis      pipelines, transactions and scripts, through the Redis ports given with --resp
//
// --users    clients at work at one time, 1 to 100; 6 if not said
// --guest    more clients of the same keyspace, named after where they run. They begin when the
//            first program has said "ready", and neither read all keys at the end nor check
//            anything. NUMBER is 1 to 999, another one for each
// --with     a file that a guest has written by then, which joins what is checked
//
// Exit code: 0 right, 1 wrong (the reason goes to stderr), 2 called wrongly, 3 not decided.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/random.h"
#include "quorate/client.h"
#include "tests/integration/history_record.h"
#include "tests/integration/history_user.h"
#include "tests/sim/checkers/check_history.h"

namespace quorate {
namespace {

using NewUser = std::unique_ptr<HistoryUser> (*)(HistoryRecord*, HistoryTarget, uint64_t);

constexpr int kRight = 0;
constexpr int kWrong = 1;
constexpr int kUsage = 2;
constexpr int kNotDecided = 3;

struct Workload {
  std::string_view name;
  NewUser new_user;
  bool is_spread = false;
};
constexpr std::array kWorkloads = {Workload{"register", NewRegisterUser},
                                   Workload{"quorum", NewQuorumUser},
                                   Workload{"append", NewAppendUser},
                                   Workload{"set", NewSetUser},
                                   Workload{"bank", NewBankUser},
                                   Workload{"session", NewSessionUser},
                                   Workload{"latest", NewLatestUser},
                                   Workload{"siblings", NewSiblingsUser},
                                   Workload{"append-across", NewAppendUser, true},
                                   Workload{"bank-across", NewBankUser, true},
                                   Workload{"redis", NewRedisUser}};

struct Options {
  HistoryTarget target;
  std::string file;
  uint64_t seed = 0;
  NewUser new_user = NewRegisterUser;
  uint64_t users = 6;
  uint64_t guest = 0;  // 0: the first program
  std::string name;    // of where a guest runs
  std::vector<std::string> with;
};

bool ParseNumber(std::string_view text, uint64_t* number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
  return error == std::errc() && end == text.data() + text.size();
}

bool ParseOption(std::string_view name, const std::string& value, Options* options) {
  if (name == "--workload") {
    const auto* const found =
        std::find_if(kWorkloads.begin(), kWorkloads.end(),
                     [&value](const Workload& each) { return each.name == value; });
    if (found == kWorkloads.end()) {
      return false;
    }
    options->new_user = found->new_user;
    options->target.is_spread = found->is_spread;
    return true;
  }
  if (name == "--resp") {
    options->target.redis_endpoints = absl::StrSplit(value, ',', absl::SkipEmpty());
    return true;
  }
  if (name == "--with") {
    options->with.push_back(value);
    return true;
  }
  if (name == "--users") {
    return ParseNumber(value, &options->users) && options->users > 0 && options->users <= 100;
  }
  const size_t colon = value.find(':');
  if (name != "--guest" || colon == std::string::npos) {
    return false;
  }
  options->name = value.substr(colon + 1);
  return ParseNumber(value.substr(0, colon), &options->guest) && options->guest > 0 &&
         options->guest < 1000;
}

std::optional<Options> Parse(const std::vector<std::string>& words) {
  if (words.size() < 4 || words.size() % 2 != 0) {
    return std::nullopt;
  }
  Options options;
  options.target = {.endpoints = absl::StrSplit(words[0], ',', absl::SkipEmpty()),
                    .keyspace = words[1]};
  options.file = words[2];
  if (!ParseNumber(words[3], &options.seed)) {
    return std::nullopt;
  }
  for (size_t i = 4; i < words.size(); i += 2) {
    if (!ParseOption(words[i], words[i + 1], &options)) {
      return std::nullopt;
    }
  }
  if ((options.new_user == NewRedisUser) == options.target.redis_endpoints.empty()) {
    return std::nullopt;
  }
  return options;
}

// Says what is wrong, and what was not decided; gives the exit code.
int Report(const std::vector<sim::KindResult>& results,
           const std::vector<std::string>& violations) {
  for (const std::string& each : violations) {
    fmt::print(stderr, "{}\n", each);
  }
  int code = violations.empty() ? kRight : kWrong;
  for (const sim::KindResult& each : results) {
    if (each.result.ok) {
      continue;
    }
    fmt::print(stderr, "{}\n", Describe(each));
    if (each.result.decided) {
      code = kWrong;
    } else if (code == kRight) {
      code = kNotDecided;
    }
  }
  return code;
}

int Run(const Options& options) {
  // Before there are threads, so that all of them leave it to this one.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  const auto client = client::Client::Connect({.endpoints = options.target.endpoints});
  if (!client.ok()) {
    fmt::print(stderr, "{}\n", std::string(client.status().message()));
    return kUsage;
  }
  HistoryRecord record(options.name, options.guest);
  std::atomic<bool> stopped = false;
  std::vector<std::unique_ptr<HistoryUser>> users;
  for (size_t i = 0; i < options.users; ++i) {
    // Each has a client, and so a view of the cluster, of its own: some ask who leads no more.
    users.push_back(options.new_user(&record, options.target,
                                     MixSeed(MixSeed(options.seed, options.guest), i)));
  }
  if (options.guest == 0) {
    users.front()->Prepare();
  }
  fmt::print("ready\n");
  std::fflush(stdout);
  std::vector<std::thread> threads;
  for (const auto& user : users) {
    threads.emplace_back([&stopped, user = user.get()] { user->RunUntil(stopped); });
  }
  int signal = 0;
  sigwait(&signals, &signal);
  stopped = true;
  for (std::thread& thread : threads) {
    thread.join();
  }
  for (const std::string& file : options.with) {
    if (!record.AddFile(file)) {
      record.AddViolation("no history: " + file);
    }
  }
  record.Write(options.target.keyspace, options.file);
  if (options.guest == 0) {
    // Whoever loses patience with nodes that do not come back has what was seen until now.
    record.BeginFinal();
    users.front()->ReadAll();
    record.Write(options.target.keyspace, options.file);
  }
  nlohmann::json counts = record.Counts();
  const std::vector<sim::KindResult> results =
      options.guest == 0 ? record.Check() : std::vector<sim::KindResult>();
  for (const auto& [kind, result] : results) {
    counts["checkers"][kind] = {{"verdict", result.ok        ? "right"
                                            : result.decided ? "wrong"
                                                             : "not decided"},
                                {"operations", result.operations},
                                {"keys", result.keys}};
  }
  fmt::print("{}\n", counts.dump());
  return Report(results, record.Violations());
}

int Main(int argc, char** argv) {
  if (const std::optional<Options> options = Parse({argv + 1, argv + argc})) {
    return Run(*options);
  }
  std::fputs(
      "usage: history_load HOST:PORT,… KEYSPACE FILE SEED [--workload "
      "register|quorum|append|set|bank|session|latest|siblings|append-across|bank-across|redis]\n"
      "                    [--users N] [--guest NUMBER:NAME] [--with FILE]… [--resp HOST:PORT,…]\n",
      stderr);
  return kUsage;
}

}  // namespace
}  // namespace quorate

int main(int argc, char** argv) { return quorate::Main(argc, argv); }
