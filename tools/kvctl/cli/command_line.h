// What the command line is parsed into, and how commands and their options are added to it.
#ifndef TOOLS_KVCTL_CLI_COMMAND_LINE_H_
#define TOOLS_KVCTL_CLI_COMMAND_LINE_H_

#include <CLI/CLI.hpp>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/kvctl/cli/commands.h"

namespace quorate::kvctl {

// What the parser's own table has no place for.
struct Note {
  std::string meaning;               // of a value: what is to be typed, for completion
  std::vector<std::string> choices;  // empty: any value
};

// Everything that flags are parsed into, and the command that was chosen.
struct CommandLine {
  bool hex = false;
  bool base64 = false;
  bool raw_csv = false;
  std::string unread;  // settings: ResolveSettings takes them from the words
  InitFlags init;
  StatusFlags status;
  HealthFlags health;
  NodeSettingsFlags node_settings;
  ClusterRecoverFlags cluster_recover;
  ContextFlags context;
  KeyspaceFlags keyspace;
  PartitionFlags partition;
  RepairFlags repair;
  ConflictsFlags conflicts;
  MoveFlags move;
  DrainFlags drain;
  DataFlags data;
  BatchFlags batch;
  ScanFlags scan;
  WatchFlags watch;
  LockFlags lock;
  ImportFlags import;
  LoadFlags load;
  CertFlags cert;
  AccessFlags access;
  DemoFlags demo;
  std::string shell;
  std::vector<std::string> help_path;
  std::function<int(Context&)> run;

  std::map<const CLI::Option*, Note> notes;
  std::set<std::string> offline;  // names of top-level commands that no context has a say in
  std::set<const CLI::Option*> typed_only;  // flags that the environment has no say in
};

// `option` takes one of `choices`, shown as a|b|c, or as `placeholder` when that is not empty.
CLI::Option* OneOf(CommandLine& line, CLI::Option* option, std::vector<std::string> choices,
                   const std::string& placeholder = "");
// What is to be typed as the option's value, for completion.
CLI::Option* Meaning(CommandLine& line, CLI::Option* option, const std::string& meaning);
// For a flag whose name means another thing, or a lesser one, with other commands.
CLI::Option* NotFromEnvironment(CommandLine& line, CLI::Option* option);
// A flag for which an empty text is another thing than none.
CLI::Option* OptionalText(CLI::App* command, const std::string& name,
                          std::optional<std::string>& text, const std::string& help);
// Refuses an empty value, which usually comes from a shell variable that is not set.
CLI::Option* NotEmpty(CLI::Option* option);
// Lets a number of bytes be typed with a unit.
CLI::Option* AsSize(CLI::Option* option);
// --ttl with a value.
CLI::Option* TtlOption(CLI::App* command, std::optional<std::string>& text,
                       const std::string& help);

CLI::App* Command(CLI::App& parent, CommandLine& line, const std::string& name,
                  const std::string& description, std::function<int(Context&)> run);
// One that neither asks the cluster nor reads the file of contexts for its settings.
CLI::App* OfflineCommand(CLI::App& app, CommandLine& line, const std::string& name,
                         const std::string& description, std::function<int(Context&)> run);
// Has commands of its own.
CLI::App* Noun(CLI::App& app, const std::string& name, const std::string& description);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_COMMAND_LINE_H_
