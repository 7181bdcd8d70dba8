// How kvd is told its options: the parser, --help and the sample configuration, all from one table.
#ifndef SERVER_OPTIONS_KVD_OPTIONS_H_
#define SERVER_OPTIONS_KVD_OPTIONS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/options/option_table.h"

namespace quorate {

struct KvdCommand {
  enum class Action { kRun, kCheckReady, kHelp, kVersion, kSampleConfig };
  Action action = Action::kRun;
  // Of kRun. Of kCheckReady without the checks of one option against another: only `http` counts.
  KvdOptions options;
  // Variables that look like ours and name no option. Not an error: Kubernetes, for one, adds
  // KVD_PORT and the like for a service named kvd.
  std::vector<std::string> ignored_environment;
};

// Name → value of each variable of the environment.
using Environment = std::map<std::string, std::string>;

// `arguments` without the program's name. An option is taken from the command line, else from the
// environment (--data-dir is KVD_DATA_DIR), else from the file that --config or KVD_CONFIG names.
// An error names the flag, the variable, or the file and key, and the fix.
absl::StatusOr<KvdCommand> ParseKvdCommandLine(const std::vector<std::string>& arguments,
                                               const Environment& environment);

// The same for a configuration in hand; `source` names it in errors.
absl::StatusOr<KvdCommand> ParseKvdOptions(const std::vector<std::string>& arguments,
                                           const Environment& environment,
                                           const std::string& config, const std::string& source);

// As kv.v1.NodeSetting.
struct KvdSetting {
  std::string name;
  std::string value{};
  std::string source{};
};
// Every option of a node that runs with these, in the order of the help.
std::vector<KvdSetting> SettingsOf(const KvdOptions& options);

// One option for people: a flag, and a key of the configuration file.
struct KvdOptionInfo {
  std::string name;      // without dashes
  std::string value;     // what it takes; empty: a switch
  std::string standard;  // the default; empty: none
  std::string help;
};
// All of them, those that only the command line takes last.
std::vector<KvdOptionInfo> KvdOptionTable();

// For people.
std::string KvdHelp();
// A configuration file with every key, its meaning and its default.
std::string KvdSampleConfig();

}  // namespace quorate

#endif  // SERVER_OPTIONS_KVD_OPTIONS_H_
