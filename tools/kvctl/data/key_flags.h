// From the flags of commands on keys to the library's options.
#ifndef TOOLS_KVCTL_DATA_KEY_FLAGS_H_
#define TOOLS_KVCTL_DATA_KEY_FLAGS_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/cli/commands.h"

namespace quorate::kvctl {

// Errors are INVALID_ARGUMENT, and name the flag.
absl::StatusOr<client::WriteOptions> WriteOptionsFrom(const Context& context,
                                                      const DataFlags& flags);
absl::StatusOr<client::ReadOptions> ReadOptionsFrom(const Context& context, const DataFlags& flags);
absl::Status TakeRequestId(const DataFlags& flags, std::optional<client::RequestId>* id);

// --read and --staleness-bound.
template <class Flags, class Options>
absl::Status SetRead(const Flags& flags, Options* options) {
  options->read = ReadModeOf(flags.read).value_or(client::ReadMode::kDefault);
  if (flags.staleness_bound.empty()) {
    return absl::OkStatus();
  }
  const auto bound = StalenessBoundOf(flags.staleness_bound);
  if (!bound.ok()) {
    return bound.status();
  }
  if (options->read != client::ReadMode::kBounded) {
    return absl::InvalidArgumentError("--staleness-bound: is for --read bounded");
  }
  options->staleness_bound = *bound;
  return absl::OkStatus();
}

// What the command has seen goes into --session-file, also when it ended in an error: that a key is
// absent was seen as well. `code`: how the command ended.
int KeepSession(Context& context, std::string_view command, const DataFlags& flags,
                const std::optional<client::Session>& session, int code);

// Reads a key or value; reports it as usage and sets *failed when it cannot be read.
std::string ReadBytes(Context& context, std::string_view command, std::string_view name,
                      const std::string& text, bool* failed);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_KEY_FLAGS_H_
