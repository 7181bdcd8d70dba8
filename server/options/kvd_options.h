// kvd's option parser, --help text and sample configuration, all derived from one table.
#ifndef SERVER_OPTIONS_KVD_OPTIONS_H_
#define SERVER_OPTIONS_KVD_OPTIONS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/options/node_size.h"
#include "server/options/option_table.h"

namespace quorate {

struct KvdCommand {
  enum class Action { kRun, kCheckReady, kHelp, kVersion, kSampleConfig };
  Action action = Action::kRun;
  // Set for kRun. For kCheckReady only `http` matters, and options are not cross-checked.
  KvdOptions options;
  // KVD_* variables that match no option. They are not an error, because Kubernetes adds KVD_PORT
  // and similar variables for a service named kvd.
  std::vector<std::string> ignored_environment;
};

// Maps environment variables to their values.
using Environment = std::map<std::string, std::string>;

// `arguments` excludes the program name. The command line overrides the environment (--data-dir is
// KVD_DATA_DIR), which overrides the file named by --config or KVD_CONFIG. An error names the flag,
// variable or file and key, and the fix.
absl::StatusOr<KvdCommand> ParseKvdCommandLine(const std::vector<std::string>& arguments,
                                               const Environment& environment);

// As above, but takes the file's contents in `config`. `source` names the file in errors.
absl::StatusOr<KvdCommand> ParseKvdOptions(const std::vector<std::string>& arguments,
                                           const Environment& environment,
                                           const std::string& config, const std::string& source);

// Mirrors kv.v1.NodeSetting.
struct KvdSetting {
  std::string name;
  std::string value{};
  std::string source{};
};
// Returns the effective value of every option, in the order of --help.
std::vector<KvdSetting> SettingsOf(const KvdOptions& options, const NodeSize& size);

// The documentation of one option.
struct KvdOptionInfo {
  std::string name;      // without dashes
  std::string value;     // the argument's placeholder; empty for a switch
  std::string standard;  // empty if there is no default
  std::string help;
};
// Returns all options, with the command-line-only ones last.
std::vector<KvdOptionInfo> KvdOptionTable();

std::string KvdHelp();
// Returns a configuration file that lists every key with its meaning and default.
std::string KvdSampleConfig();

}  // namespace quorate

#endif  // SERVER_OPTIONS_KVD_OPTIONS_H_
