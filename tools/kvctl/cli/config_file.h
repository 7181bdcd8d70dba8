// The file of contexts: named sets of settings, one of which is in use.
//
//   current = "prod"
//
//   [context.prod]
//   endpoints = ["10.0.0.1:7400", "10.0.0.2:7400"]
//   timeout = "10s"
//   output = "json"
//   keyspace = "orders"
#ifndef TOOLS_KVCTL_CLI_CONFIG_FILE_H_
#define TOOLS_KVCTL_CLI_CONFIG_FILE_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/cli/settings.h"

namespace quorate::kvctl {

struct Config {
  std::string current;                       // empty: none
  std::map<std::string, Settings> contexts;  // by name
};

// 1 to 64 of a-z A-Z 0-9 - _ .
bool IsContextName(std::string_view name);

// Checks every key and value. Errors name `source`, the line and the key.
absl::StatusOr<Config> ParseConfig(std::string_view text, const std::string& source);
std::string FormatConfig(const Config& config);

// NOT_FOUND when there is no file; INVALID_ARGUMENT when it cannot be read or is malformed.
absl::StatusOr<Config> ReadConfig(const std::string& path);
// Both replace the file atomically, make it private to its owner, and create its directory.
absl::Status WriteConfig(const Config& config, const std::string& path);
absl::Status WriteAtomically(const std::string& text, const std::string& path);

// Returns a path in $XDG_STATE_HOME/kvctl or ~/.local/state/kvctl, or "" if neither is known.
std::string StatePath(const std::string& name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_CONFIG_FILE_H_
