// Combines flags, environment and context into the options that a command runs with.
#ifndef TOOLS_KVCTL_CLI_RESOLVE_SETTINGS_H_
#define TOOLS_KVCTL_CLI_RESOLVE_SETTINGS_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kvctl/cli/command_info.h"
#include "tools/kvctl/cli/settings.h"

namespace quorate::kvctl {

// Returns a variable's value, or "" if it is not set.
using Environment = std::function<std::string(const std::string& name)>;

// Maps some-flag to KVCTL_SOME_FLAG.
std::string VariableOf(std::string name);

// Returns --config, KVCTL_CONFIG, kvctl/config.toml in $XDG_CONFIG_HOME or ~/.config, or else "".
std::string ConfigPath(const std::map<std::string, std::string>& flags,
                       const Environment& environment);

// Takes each setting from its flag, its variable, the context or the default, in that order, and
// records the source. --context, KVCTL_CONTEXT or the file's `current` selects the context. Returns
// INVALID_ARGUMENT for a malformed file, a named file that is missing, an unknown context or a bad
// value. Reads the file only with `use_context`.
absl::StatusOr<GlobalOptions> ResolveSettings(const std::map<std::string, std::string>& flags,
                                              const Environment& environment, bool use_context);

// Inserts `keyspace` if the command's first argument is KEYSPACE and exactly one is missing.
std::vector<std::string> WithKeyspace(const TypedLine& line, std::vector<std::string> words,
                                      const std::string& keyspace);

// Fails if --keyspace and the command's first argument name different keyspaces.
absl::Status CheckOneKeyspace(const GlobalOptions& options);

// For watch and lock, cuts *words at "--" and returns what followed, because CLI11 would read "[
// a,b ]" as a list. Returns nullopt for other commands, or without "--".
std::optional<std::vector<std::string>> TakeProgram(const CommandInfo& root,
                                                    std::vector<std::string>* words);

// The argument that names an existing keyspace, or an empty string if there is none.
std::string KeyspaceArgument(const TypedLine& line);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_RESOLVE_SETTINGS_H_
