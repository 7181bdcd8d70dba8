// A description of kvctl's commands as the parser sees them. Completion, the man page and a
// context's default keyspace depend on it.
#ifndef TOOLS_KVCTL_CLI_COMMAND_INFO_H_
#define TOOLS_KVCTL_CLI_COMMAND_INFO_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

struct Example {
  std::string line;  // as typed into a shell
  std::string help;
};

struct FlagInfo {
  std::string name;             // "--output"
  std::string short_name;       // "-o"; empty: none
  std::string value;            // "FORMAT"; empty: a switch
  bool value_optional = false;  // --watch [INTERVAL]
  std::string help;
  std::string standard;              // the default that help shows; empty: none
  std::string environment;           // "KVCTL_OUTPUT"; empty: none
  std::vector<std::string> choices;  // empty: any value
};

struct ArgumentInfo {
  std::string name;     // "NAME"
  std::string meaning;  // what to complete: "KEYSPACE", "FILE", "KEY"; often the name
  std::string help;
  bool required = true;
  bool repeated = false;             // takes all that follow
  std::vector<std::string> choices;  // empty: any value
};

struct CommandInfo {
  std::string name;  // "create", or "kvctl" for the root
  std::string help;
  std::vector<ArgumentInfo> arguments;
  std::vector<FlagInfo> flags;  // its own; those of its parents count too
  std::vector<CommandInfo> commands;
  std::vector<Example> examples;
  bool hidden = false;  // see Command
};

// Returns the output of `kvctl help --output json`.
Json CommandJson(const CommandInfo& command);

// A command line split into command, arguments and flags, without validation.
struct TypedLine {
  std::vector<const CommandInfo*> path;      // root first; the last one is the command
  std::vector<std::string> arguments;        // of the command, as typed
  std::vector<size_t> argument_places;       // their indexes in the words
  std::map<std::string, std::string> flags;  // by long name; "" for a switch; the last one counts
  const FlagInfo* open_flag = nullptr;       // a final flag that still lacks its value
  bool flags_ended = false;                  // "--" was seen
  size_t dashes_place = 0;                   // the index of "--" in the words

  [[nodiscard]] const CommandInfo& command() const { return *path.back(); }
  // "keyspace create"; empty at the root.
  [[nodiscard]] std::string command_name() const;
};

// `words` excludes the program's name. The result points into `root`.
TypedLine ReadWords(const CommandInfo& root, const std::vector<std::string>& words);

// Finds a flag by long or short name, innermost command first. Returns null if there is none.
const FlagInfo* FindFlag(const std::vector<const CommandInfo*>& path, std::string_view name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_COMMAND_INFO_H_
