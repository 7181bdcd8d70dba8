#include "tools/kvctl/cli/suggestions.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "common/text_parsing.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/keyspace_settings.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

// What other tools call a command, and what kvctl does. The first that exists counts.
constexpr std::pair<std::string_view, std::string_view> kOtherNames[] = {
    {"ls", "list"},         {"ls", "scan"},
    {"list", "scan"},       {"keys", "scan"},
    {"range", "scan"},      {"set", "put"},
    {"mget", "get"},        {"mset", "batch"},
    {"txn", "batch"},       {"rm", "del"},
    {"rm", "drop"},         {"rm", "remove"},
    {"delete", "del"},      {"delete", "drop"},
    {"delete", "remove"},   {"remove", "del"},
    {"remove", "drop"},     {"add", "create"},
    {"update", "alter"},    {"show", "describe"},
    {"dump", "export"},     {"backup", "export"},
    {"restore", "import"},  {"info", "status"},
    {"ring", "status"},     {"member", "node"},
    {"ping", "health"},     {"endpoint", "health"},
    {"dbsize", "count"},    {"expire", "touch"},
    {"table", "keyspace"},  {"repl", "shell"},
    {"config", "settings"}, {"decommission", "drain"},
    {"status", "list"}};
// Commands of other tools that take more than a word here.
constexpr std::pair<std::string_view, std::string_view> kOtherCommands[] = {
    {"ttl", "get --ttl"}, {"nodes", "node list"}, {"cas", "put --if-value"}};
// The flag that an argument too many most likely lacks.
constexpr std::pair<std::string_view, std::string_view> kFlagsLeftOut[] = {
    {"scan", "--prefix"}, {"count", "--prefix"}, {"export", "--prefix"}, {"incr", "--by"}};

std::string MeantCommand(const CommandInfo& parent, const std::vector<std::string>& names,
                         const std::string& word) {
  for (const auto& [other, ours] : kOtherNames) {
    if (other == word && std::ranges::contains(names, ours)) {
      return std::string(ours);
    }
  }
  for (const auto& [other, ours] : kOtherCommands) {
    if (other == word && parent.name == "kvctl") {
      return std::string(ours);
    }
  }
  // "drain" for "node drain".
  for (const CommandInfo& noun : parent.commands) {
    for (const CommandInfo& verb : noun.commands) {
      if (verb.name == word) {
        return noun.name + " " + word;
      }
    }
  }
  return NearestWord(word, names);
}

std::string FlagAdvice(const TypedLine& typed, const std::string& flag) {
  std::vector<std::string> known;
  for (const CommandInfo* command : typed.path) {
    for (const FlagInfo& each : command->flags) {
      known.push_back(each.name);
    }
  }
  const std::string name = typed.command_name();
  if (name == "get" && flag == "--prefix") {
    return "get has no flag --prefix; did you mean scan --prefix?";
  }
  if (name == "keyspace alter" &&
      std::ranges::count(KeyspaceSettings(), flag, &KeyspaceSetting::flag) > 0) {
    return flag + " cannot be altered; create a new keyspace, then export and import the data";
  }
  const std::string nearest = NearestWord(flag, known);
  return fmt::format("{} no flag {}; {}", name.empty() ? "there is" : name + " has",
                     Printable(flag),
                     !nearest.empty() ? fmt::format("did you mean {}?", nearest)
                     : name.empty()   ? "kvctl help lists them"
                                      : fmt::format("kvctl help {} lists them", name));
}

bool IsUnknownFlag(const TypedLine& typed, const std::string& flag) {
  const bool is_negated =
      flag.starts_with("--no-") && FindFlag(typed.path, "--" + flag.substr(5)) != nullptr;
  return FindFlag(typed.path, flag) == nullptr && !is_negated;
}

std::string ArgumentAdvice(const TypedLine& typed) {
  const std::string name = typed.command_name();
  for (const auto& [command, flag] : kFlagsLeftOut) {
    if (command == name && typed.arguments.size() == typed.command().arguments.size() + 1) {
      return fmt::format("'{0}' is an argument too many; did you mean {1} {0}?",
                         Printable(typed.arguments.back()), flag);
    }
  }
  return "";
}

}  // namespace

std::string ExplainBadValue(const TypedLine& typed) {
  if (typed.open_flag != nullptr && !typed.open_flag->value_optional) {
    return typed.open_flag->name + " needs a value";
  }
  const auto& arguments = typed.command().arguments;
  if (!arguments.empty() && arguments[0].name == "NODE" && arguments[0].required &&
      !typed.arguments.empty() &&
      typed.arguments[0].find_first_not_of("0123456789") != std::string::npos) {
    return fmt::format("NODE is an id from kvctl node list, not '{}'",
                       Printable(typed.arguments[0]));
  }
  return "";
}

std::string SuggestCorrection(const TypedLine& typed) {
  const CommandInfo& command = typed.command();
  std::vector<std::string> names;
  for (const CommandInfo& child : command.commands) {
    if (!child.hidden) {
      names.push_back(child.name);
    }
  }
  const std::string word = typed.arguments.empty() ? "" : typed.arguments[0];
  const std::string meant = word.empty() ? "" : MeantCommand(command, names, word);
  // Flags of a command that is misspelt are no mistake.
  for (const auto& [flag, value] : typed.flags) {
    if (meant.empty() && IsUnknownFlag(typed, flag)) {
      return FlagAdvice(typed, flag);
    }
  }
  if (names.empty()) {
    return ArgumentAdvice(typed);
  }
  const std::string noun = typed.path.size() == 1 ? "" : typed.command_name() + " ";
  const std::string choice = noun.empty() ? "kvctl help lists them"
                                          : fmt::format("{}takes {}", noun, fmt::join(names, ", "));
  if (word.empty()) {
    return "no command is given; " + choice;
  }
  return fmt::format("there is no command '{}{}'; {}", noun, Printable(word),
                     meant.empty() ? choice : fmt::format("did you mean '{}{}'?", noun, meant));
}

}  // namespace quorate::kvctl
