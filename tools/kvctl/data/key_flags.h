// The flags and steps that the commands on keys share.
#ifndef TOOLS_KVCTL_DATA_KEY_FLAGS_H_
#define TOOLS_KVCTL_DATA_KEY_FLAGS_H_

#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/cli/command.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// An empty field means the keyspace's setting.
struct ReadFlags {
  std::string read;
  std::string staleness_bound;
  std::string quorum;
};

struct DataFlags : ReadFlags {
  std::string keyspace;
  std::string key;
  std::vector<std::string> more_keys;   // get, del
  std::optional<std::string> prefix{};  // del
  bool yes = false;
  bool dry_run = false;
  std::string value;
  int64_t delta = 1;
  bool if_absent = false;
  bool if_present = false;
  std::optional<std::string> if_value{};  // as typed
  std::string if_version;
  std::optional<std::string> ttl{};
  bool show_ttl = false;  // get
  std::string context;    // base64
  std::string request_id;
  std::string session_file;  // empty: none
  bool receipt = false;
};

void AddReadFlags(Command& command, ReadFlags& flags);
void AddQuorumFlag(Command& command, ReadFlags& flags);
void AddRetryFlags(Command& command, DataFlags& flags);
void AddConditionFlags(Command& command, DataFlags& flags);
void AddWriteFlags(Command& command, DataFlags& flags);
void AddSessionFlag(Command& command, DataFlags& flags);
void AddConsistencyFlags(Command& command, DataFlags& flags);

// Errors are INVALID_ARGUMENT, and name the flag.
absl::StatusOr<client::WriteOptions> WriteOptionsFrom(const Context& context,
                                                      const DataFlags& flags);
absl::StatusOr<client::ReadOptions> ReadOptionsFrom(const Context& context, const DataFlags& flags);
absl::Status ParseRequestId(const std::string& text, std::optional<client::RequestId>* id);

// Applies --read, --staleness-bound and --quorum.
template <class Options>
absl::Status SetRead(const ReadFlags& flags, Options* options) {
  options->read = ReadModeOf(flags.read).value_or(client::ReadMode::kDefault);
  options->quorum = QuorumSizeOf(flags.quorum).value_or(client::QuorumSize::kDefault);
  if (flags.staleness_bound.empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto bound, StalenessBoundOf(flags.staleness_bound));
  if (options->read != client::ReadMode::kBounded) {
    return absl::InvalidArgumentError("--staleness-bound: requires --read bounded");
  }
  options->staleness_bound = bound;
  return absl::OkStatus();
}

// Saves the session to --session-file even if the command failed, because a missing key is an
// observation too. Returns the command's `status`, unless only the save failed.
absl::Status KeepSession(Context& context, const DataFlags& flags,
                         const std::optional<client::Session>& session, const absl::Status& status);

// Reads all KEY arguments.
absl::StatusOr<std::vector<std::string>> TypedKeys(const Context& context, const DataFlags& flags);

struct KeyWrite {
  client::Keyspace keyspace;
  std::string key;
  std::string value;
  client::WriteOptions options;
};

// Parses the flags, connects, calls `send` and saves the session.
absl::Status RunWrite(Context& context, const DataFlags& flags,
                      const std::function<absl::Status(const KeyWrite&)>& send);

// Prints a write's version and `columns`, or returns its error.
absl::Status FinishWrite(Context& context, const client::WriteResult& result,
                         const std::vector<std::pair<std::string, Json>>& columns, bool receipt);

inline constexpr size_t kKeysAtOnce = 64;

// Calls ask(key, handler) for each key, then done(key, result) in order for each success. Reports
// failures, and starts no more keys after one other than a missing key or a false condition. The
// exit code ranks an unknown outcome first, and those two last.
template <class R, class Ask, class Done>
absl::Status ForEachKey(Context& context, const std::vector<std::string>& keys, Ask ask,
                        Done done) {
  int worst = kExitDone;
  bool stops = false;
  size_t begun = 0;
  while (begun < keys.size() && !stops) {
    const size_t first = std::exchange(begun, std::min(begun + kKeysAtOnce, keys.size()));
    auto results = FanOut<R>(
        begun - first, [&](size_t i, auto handler) { ask(keys[first + i], std::move(handler)); });
    for (size_t i = 0; i < results.size(); ++i) {
      R& result = results[i];
      if (result.ok()) {
        done(keys[first + i], result);
        continue;
      }
      if (result.reason == client::Reason::kKeyspaceNotFound) {
        return context.Check(result, /*receipt=*/false);
      }
      result.status =
          absl::Status(result.status.code(), fmt::format("key {}: {}", Printable(keys[first + i]),
                                                         std::string(result.status.message())));
      std::fflush(stdout);
      const int code = context.Report(context.Check(result, /*receipt=*/false));
      const bool is_of_key = code == kExitNotFound || code == kExitConditionFalse;
      worst = worst == kExitDone || code == kExitUnknown || (!is_of_key && !stops) ? code : worst;
      stops = stops || !is_of_key;
    }
  }
  if (begun < keys.size()) {
    context.Notify("not-tried",
                   fmt::format("the last {} keys were not tried", keys.size() - begun));
  }
  return ExitWith(worst);
}

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_KEY_FLAGS_H_
