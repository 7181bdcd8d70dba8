#include "tools/kvctl/cli/cli.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/access/access_line.h"
#include "tools/kvctl/admin/keyspace_line.h"
#include "tools/kvctl/cli/command_line.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/man_page.h"
#include "tools/kvctl/cli/resolve_settings.h"
#include "tools/kvctl/cli/suggestions.h"
#include "tools/kvctl/data/data_line.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/process/supervisor.h"
#include "tools/kvctl/shell/complete_command.h"
#include "tools/kvctl/shell/completion.h"
#include "tools/kvctl/shell/shell_command.h"

namespace quorate::kvctl {
namespace {

void AddGlobal(CLI::App& app, CommandLine& line) {
  for (const SettingInfo& setting : SettingTable()) {
    const std::string names = (setting.name == "output" ? "-o,--" : "--") + setting.name;
    CLI::Option* option = app.add_option(names, line.unread, setting.help)
                              ->type_name(setting.value)
                              ->default_str(setting.standard);
    if (setting.name == "output") {
      OneOf(line, option, FormatNames(), "FORMAT");
    }
  }
  app.add_option("--context", line.unread, "the context to take settings from")
      ->type_name("CONTEXT");
  app.add_option("--config", line.unread, "the file of contexts")
      ->type_name("FILE")
      ->default_str("~/.config/kvctl/config.toml");
  auto* hex = app.add_flag("--hex", line.hex, "keys and values are typed and printed as hex");
  app.add_flag("--base64", line.base64, "keys and values are typed and printed as base64")
      ->excludes(hex);
  app.add_flag("--raw-csv", line.raw_csv, "--output csv puts no apostrophe before formulas");
}

void AddClusterCommands(CLI::App& app, CommandLine& line) {
  CLI::App* init = Command(app, line, "init", "Makes the first endpoint's node a new cluster; once",
                           [&line](Context& context) { return RunInit(context, line.init); });
  init->add_flag("--force", line.init.force, "even if nodes given by --join do not answer");
  CLI::App* status = Command(app, line, "status", "Nodes and keyspaces at a glance",
                             [&line](Context& context) { return RunStatus(context, line.status); });
  status
      ->add_option_function<std::vector<std::string>>(
          "--watch",
          [&line](const std::vector<std::string>& values) {
            line.status.watch = true;
            const bool has_interval = !values.empty() && !values.back().empty();
            if (has_interval) {
              line.status.interval = values.back();
            }
          },
          "shows it again and again, with rates, until interrupted; every 2s, or so often")
      ->type_name("TIME")
      ->expected(0, 1);
  status->add_option("--count", line.status.count, "with --watch: end after so many times")
      ->type_name("N");
  CLI::App* health = Command(app, line, "health", "Whether all is well, as an exit code: 0, 11, 8",
                             [&line](Context& context) { return RunHealth(context, line.health); });
  NotFromEnvironment(line, OptionalText(health, "--wait", line.health.wait,
                                        "until it is healthy, for so long at most"))
      ->type_name("TIME");
  Command(app, line, "tasks", "What is under way, how far, and what it waits for", RunTasks);
  OfflineCommand(app, line, "version", "This program's version", RunVersion);
}

void AddNodeCommands(CLI::App& app, CommandLine& line) {
  CLI::App* node = Noun(app, "node", "The cluster's nodes");
  Command(*node, line, "list", "All nodes, and whether they serve", RunNodeList);
  NodeSettingsFlags& wish = line.node_settings;
  CLI::App* settings =
      Command(*node, line, "settings", "The options that a node runs with, and what set each",
              [&wish](Context& context) { return RunNodeSettings(context, wish); });
  settings->add_option("NODE", wish.node, "default: the first endpoint's");
  settings->add_option("TEXT", wish.part, "only those with this in their names");
  DrainFlags& flags = line.drain;
  CLI::App* drain = Command(*node, line, "drain", "Moves all replicas of a node to other nodes",
                            [&flags](Context& context) { return RunNodeDrain(context, flags); });
  drain->add_option("NODE", flags.node)->required();
  drain->add_flag("--undo", flags.undo, "it may have replicas again");
  drain->add_flag("--wait", flags.wait, "until it has none left, however long");
  drain->add_flag("--dry-run", flags.dry_run, "only say what would be moved");
  CLI::App* remove = Command(*node, line, "remove", "Gives a node up that is lost for good",
                             [&flags](Context& context) { return RunNodeRemove(context, flags); });
  remove->add_option("NODE", flags.node)->required();
  remove->add_flag("--yes", flags.yes, "do not ask for the number, even for last copies");
  remove->add_flag("--dry-run", flags.dry_run, "only say what would be lost, and rebuilt");
  ClusterRecoverFlags& lost = line.cluster_recover;
  CLI::App* recover =
      Command(*Noun(app, "cluster", "The cluster as a whole"), line, "recover",
              "Goes on from one node, when most meta voters are lost",
              [&lost](Context& context) { return RunClusterRecover(context, lost); });
  recover->add_option("--node", lost.node, "whose cluster state; else the newest")
      ->type_name("NODE");
  recover->add_flag("--accept-loss", lost.accept_loss, "lose changes that it has not seen");
  recover->add_flag("--dry-run", lost.dry_run, "only say what would be done");
}

void AddContextCommands(CLI::App& app, CommandLine& line) {
  ContextFlags& flags = line.context;
  CLI::App* context = Noun(app, "context", "Named sets of settings, kept in a file");
  const auto add_name = [&](CLI::App* command, const std::string& help) {
    Meaning(line, command->add_option("NAME", flags.name, help)->required(), "CONTEXT");
  };
  for (const char* verb : {"list", "use", "set", "remove"}) {
    line.offline.insert(std::string("context ") + verb);
  }
  Command(*context, line, "list", "All contexts", RunContextList);
  CLI::App* use = Command(*context, line, "use", "Makes one the current one",
                          [&line](Context& each) { return RunContextUse(each, line.context); });
  add_name(use, "a context of the file");
  Command(*context, line, "show", "The settings that commands run with, and where each comes from",
          RunContextShow);
  CLI::App* set = Command(*context, line, "set", "Makes one, or changes its settings",
                          [&line](Context& each) { return RunContextSet(each, line.context); });
  add_name(set, "1 to 64 of a-z A-Z 0-9 - _ .");
  // CLI11 2.4 allows no = in a name.
  set->add_option("SETTING", flags.settings,
                  "SETTING=VALUE, of endpoints, timeout, output, keyspace, cacert, cert, key, "
                  "token-file; no "
                  "value takes it away")
      ->required()
      ->expected(1, 16);
  CLI::App* remove = Command(*context, line, "remove", "Removes one", [&line](Context& each) {
    return RunContextRemove(each, line.context);
  });
  add_name(remove, "a context of the file");
}

void AddMoveCommands(CLI::App& partition, CommandLine& line) {
  MoveFlags& flags = line.move;
  CLI::App* move = Command(partition, line, "move", "Moves one replica to another node, online",
                           [&flags](Context& context) { return RunPartitionMove(context, flags); });
  CLI::App* transfer = Command(partition, line, "transfer-leader", "Has another replica lead",
                               [&flags](Context& c) { return RunTransferLeader(c, flags); });
  CLI::App* recover =
      Command(partition, line, "recover", "Goes on from one replica, when the majority is lost",
              [&flags](Context& context) { return RunPartitionRecover(context, flags); });
  for (CLI::App* command : {move, transfer, recover}) {
    command->add_option("KEYSPACE", flags.keyspace)->required();
    command->add_option("PARTITION", flags.partition)->required();
    if (command == transfer) {
      continue;
    }
    command->add_flag("--dry-run", flags.dry_run, "only say what would be done");
  }
  move->add_option("--from", flags.from, "the node whose replica goes")->type_name("NODE");
  move->add_option("--to", flags.to, "the node that gets one instead")->type_name("NODE");
  move->add_flag("--cancel", flags.cancel, "cancel the partition's open move");
  move->add_flag("--wait", flags.wait, "until it is through, however long");
  transfer->add_option("--to", flags.to, "the node to lead")->type_name("NODE")->required();
  recover->add_option("--from", flags.from, "whose replica; else the fullest")->type_name("NODE");
  recover->add_flag("--accept-loss", flags.accept_loss, "lose what only the others have");
}

void AddPartitionCommands(CLI::App& app, CommandLine& line) {
  PartitionFlags& flags = line.partition;
  CLI::App* partition = Noun(app, "partition", "The slices of a keyspace");
  CLI::App* list =
      Command(*partition, line, "list", "Partitions with leader and replicas, asked of every node",
              [&flags](Context& context) { return RunPartitionList(context, flags); });
  CLI::App* describe = Command(*partition, line, "describe", "One partition: votes and moves",
                               [&flags](Context& c) { return RunPartitionDescribe(c, flags); });
  CLI::App* explain = Command(*partition, line, "explain", "Why its replicas are where they are",
                              [&flags](Context& c) { return RunPartitionExplain(c, flags); });
  CLI::App* locate = Command(app, line, "locate", "Which partition and nodes hold a key",
                             [&flags](Context& context) { return RunLocate(context, flags); });
  for (CLI::App* command : {list, describe, explain, locate}) {
    command->add_option("KEYSPACE", flags.keyspace)->required();
  }
  list->add_flag("--checksum", flags.checksum, "read and sum up all data of each replica");
  list->add_option("--node", flags.node, "only those with a replica there")->type_name("NODE");
  describe->add_option("PARTITION", flags.partition)->required();
  explain->add_option("PARTITION", flags.partition)->required();
  locate->add_option("KEY", flags.key)->required();
  AddMoveCommands(*partition, line);
}

void AddRepairCommands(CLI::App& app, CommandLine& line) {
  RepairFlags& flags = line.repair;
  CLI::App* repair = Noun(app, "repair", "Owners of quorum keyspaces beside each other");
  CLI::App* run = Command(*repair, line, "run", "Compares all owners now, and repairs what differs",
                          [&flags](Context& context) { return RunRepairRun(context, flags); });
  CLI::App* status =
      Command(*repair, line, "status", "Which owners are equal, and since when",
              [&flags](Context& context) { return RunRepairStatus(context, flags); });
  for (CLI::App* command : {run, status}) {
    command->add_option("KEYSPACE", flags.keyspace, "default: all quorum keyspaces");
  }
  run->add_flag("--wait", flags.wait, "until all owners are equal, however long");
  CLI::App* conflicts =
      Command(app, line, "conflicts", "Writes to one key that did not know of each other",
              [&line](Context& context) { return RunConflicts(context, line.conflicts); });
  conflicts->add_option("KEYSPACE", line.conflicts.keyspace, "one with --replication quorum")
      ->required();
}

void AddDemoCommand(CLI::App& app, CommandLine& line) {
  CLI::App* demo =
      OfflineCommand(app, line, "demo", "A throw-away cluster on this machine, until Ctrl-C",
                     [&line](Context& context) { return RunDemo(context, line.demo); });
  demo->add_option("--nodes", line.demo.nodes, "how many kvd processes")
      ->type_name("N")
      ->check(CLI::Range(1, 9))
      ->capture_default_str();
  demo->add_flag("--secure", line.demo.secure,
                 "with TLS and names required, and an authority of its own");
  demo->add_flag("--keep", line.demo.keep, "leave the directory with data and logs at the end");
  Meaning(line,
          demo->add_option("PROGRAM", line.demo.program,
                           "runs this, with KVCTL_ENDPOINTS set, instead of waiting; flags of its "
                           "own go after --")
              ->expected(1, 256),
          "PROGRAM");
}

// --some-flag ← KVCTL_SOME_FLAG, for the flags of every command.
void AddEnvironment(CLI::App* app, const CommandLine& line) {
  for (CLI::Option* option : app->get_options()) {
    const std::vector<std::string>& names = option->get_lnames();
    if (names.empty() || names[0].starts_with("help") || line.typed_only.contains(option)) {
      continue;
    }
    std::string name = "KVCTL_" + names[0];
    std::transform(name.begin(), name.end(), name.begin(), [](unsigned char c) {
      return c == '-' ? '_' : static_cast<char>(std::toupper(c));
    });
    option->envname(name);
  }
  for (CLI::App* each : app->get_subcommands([](CLI::App*) { return true; })) {
    AddEnvironment(each, line);
  }
}

// The parser reads the environment for all commands, typed or not. Commands share what their flags
// are parsed into, so KVCTL_TTL, read for `touch`, would overwrite the --ttl typed behind `put`.
// `depth`: of `app` in typed.path; beyond its end: it is not in there.
void DropEnvironmentOfOthers(CLI::App* app, const TypedLine& typed, size_t depth) {
  if (depth >= typed.path.size()) {
    for (CLI::Option* option : app->get_options()) {
      option->envname("");
    }
  }
  for (CLI::App* each : app->get_subcommands([](CLI::App*) { return true; })) {
    const bool is_typed =
        depth + 1 < typed.path.size() && typed.path[depth + 1]->name == each->get_name();
    DropEnvironmentOfOthers(each, typed, is_typed ? depth + 1 : typed.path.size());
  }
}

// CLI11 2.4 passes over a variable whose value is not valid, so that a misspelt choice would mean
// the default. Throws what the flag with that value would.
void RefuseBadEnvironment(CLI::App* app) {
  for (CLI::Option* option : app->get_options()) {
    const char* value = std::getenv(option->get_envname().c_str());
    if (option->count() == 0 && value != nullptr && *value != '\0') {
      option->add_result(std::string(value))->run_callback();
    }
  }
  for (CLI::App* typed : app->get_subcommands()) {
    RefuseBadEnvironment(typed);
  }
}

// After `--save=$UNSET` the parser would take the next word as the value, `--dry-run` too.
void RefuseSwallowedFlag(const std::vector<std::string>& words) {
  for (size_t i = 0; i + 1 < words.size() && words[i] != "--"; ++i) {
    if (words[i].starts_with("--") && words[i].find('=') == words[i].size() - 1 &&
        words[i + 1].starts_with("--")) {
      throw CLI::ConversionError(words[i] + " has no value");
    }
  }
}

// Adds what the user sees of `app`'s own options to *info.
void DescribeOptions(const CLI::App& app, const CommandLine& line, CommandInfo* info) {
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_group().empty()) {
      continue;  // hidden
    }
    const auto found = line.notes.find(option);
    const Note note = found == line.notes.end() ? Note() : found->second;
    if (option->get_positional()) {
      const std::string name = option->get_name(/*positional=*/true);
      info->arguments.push_back({.name = name,
                                 .meaning = note.meaning.empty() ? name : note.meaning,
                                 .help = option->get_description(),
                                 .required = option->get_required(),
                                 .repeated = option->get_items_expected_max() > 1,
                                 .choices = note.choices});
      continue;
    }
    const bool is_switch = option->get_items_expected_max() == 0;
    info->flags.push_back(
        {.name = "--" + option->get_lnames().at(0),
         .short_name = option->get_snames().empty() ? "" : "-" + option->get_snames()[0],
         .value = is_switch ? "" : option->get_type_name(),
         .value_optional = !is_switch && option->get_items_expected_min() == 0,
         .help = option->get_description(),
         .standard = option->get_default_str(),
         .environment = option->get_envname(),
         .choices = note.choices});
  }
}

// `path`: the command as typed, empty for the root.
CommandInfo Describe(CLI::App& app, const CommandLine& line, const std::string& path) {
  CommandInfo info;
  info.name = app.get_name();
  info.help = app.get_description();
  info.examples = ExamplesOf(path);
  DescribeOptions(app, line, &info);
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    const std::string below = path.empty() ? command->get_name() : path + " " + command->get_name();
    info.commands.push_back(Describe(*command, line, below));
  }
  return info;
}

// Puts the examples below the help of each command.
void AddExamples(CLI::App& app, const std::string& path) {
  std::string footer;
  for (const Example& example : ExamplesOf(path)) {
    footer += fmt::format("{}  {}\n      {}\n", footer.empty() ? "Examples:\n" : "", example.line,
                          example.help);
  }
  app.footer(footer);
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    AddExamples(*command, path.empty() ? command->get_name() : path + " " + command->get_name());
  }
}

class FittingFormatter final : public CLI::Formatter {
 public:
  FittingFormatter() { column_width(30); }
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    return FittedHelp(Formatter::make_help(app, std::move(name), mode), get_column_width());
  }
};

// The parser, what it fills, and its table as plain values. Not to be moved: they point at each
// other.
class Parser {
 public:
  Parser() : app_("Talks to a Quorate cluster. Exit codes and output formats: kvctl man", "kvctl") {
    app_.require_subcommand(1);
    app_.set_help_all_flag("--help-all", "Help of all commands");
    app_.formatter(std::make_shared<FittingFormatter>());
    AddGlobal(app_, line_);
    AddClusterCommands(app_, line_);
    AddNodeCommands(app_, line_);
    AddContextCommands(app_, line_);
    AddKeyspaceCommands(app_, line_);
    AddPartitionCommands(app_, line_);
    AddRepairCommands(app_, line_);
    AddDataCommands(app_, line_);
    AddAccessCommands(app_, line_);
    AddDemoCommand(app_, line_);
    Command(app_, line_, "shell", "Commands line by line, with history and completion",
            [this](Context& context) { return RunShell(context, info_, typed_flags_); });
    AddHelpCommands();
    ClearTypes(&app_);
    AddExamples(app_, "");
    info_ = Describe(app_, line_, "");
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;

  // From --some-flag ← KVCTL_SOME_FLAG, too.
  void ReadEnvironment() {
    AddEnvironment(&app_, line_);
    info_ = Describe(app_, line_, "");
  }

  // `program`: as TakeProgram gave it. Throws CLI::Error.
  void Parse(std::vector<std::string> words,
             const std::optional<std::vector<std::string>>& program) {
    if (program && program->empty()) {
      throw CLI::ConversionError("no command follows --");
    }
    if (program) {
      line_.watch.program = line_.lock.program = *program;
      app_.get_subcommand("lock")->get_option("PROGRAM")->required(false);
    }
    const TypedLine typed = ReadWords(info_, words);
    typed_flags_ = typed.flags;
    PrepareKeys(app_, typed, &words);
    RefuseSwallowedFlag(words);
    std::reverse(words.begin(), words.end());
    app_.parse(std::move(words));
    RefuseBadEnvironment(&app_);
  }

  [[nodiscard]] bool IsOffline(const TypedLine& typed) const {
    const std::string name = typed.command_name();
    return name.empty() || line_.offline.contains(name);
  }

  [[nodiscard]] const CommandInfo& info() const { return info_; }
  [[nodiscard]] const CommandLine& line() const { return line_; }
  CLI::App& app() { return app_; }

 private:
  void AddHelpCommands() {
    CLI::App* completion =
        OfflineCommand(app_, line_, "completion", "A script that completes kvctl's commands at TAB",
                       [this](Context& context) {
                         context.Write(CompletionScript(line_.shell));
                         return kExitDone;
                       });
    OneOf(line_, completion->add_option("SHELL", line_.shell, "bash, zsh or fish")->required(),
          {"bash", "zsh", "fish"}, "SHELL");
    CLI::App* help = OfflineCommand(app_, line_, "help", "Help of a command, with examples",
                                    [this](Context& context) { return RunHelp(context); });
    OfflineCommand(app_, line_, "man", "The manual page, in roff", [this](Context& context) {
      context.Write(ManPage(info_));
      return kExitDone;
    });
    help->add_option("COMMAND", line_.help_path, "none: of kvctl")->expected(0, 8);
  }

  // Its own help() would tell of the command that was typed, which is "help".
  static std::string HelpOf(CLI::App* app, const std::string& parents) {
    const std::string name = parents + (parents.empty() ? "" : " ") + app->get_name();
    return app->get_formatter()->make_help(app, name, CLI::AppFormatMode::Normal);
  }

  int RunHelp(Context& context) {
    CLI::App* app = &app_;
    const CommandInfo* info = &info_;
    std::string parents;
    for (const std::string& name : line_.help_path) {
      const auto found = std::find_if(info->commands.begin(), info->commands.end(),
                                      [&](const CommandInfo& each) { return each.name == name; });
      if (found == info->commands.end()) {
        return context.FailUsage(
            "help", fmt::format("there is no command '{}'", fmt::join(line_.help_path, " ")));
      }
      info = &*found;
      parents += (parents.empty() ? "" : " ") + app->get_name();
      app = app->get_subcommand(name);
    }
    context.Write(context.json() ? CommandJson(*info).dump() + "\n" : HelpOf(app, parents));
    return kExitDone;
  }

  // The help of "KEYSPACE" need not say that it is a text.
  static void ClearTypes(CLI::App* app) {
    for (CLI::Option* option : app->get_options()) {
      if (option->get_positional()) {
        option->type_name("");
      }
    }
    for (CLI::App* command : app->get_subcommands([](CLI::App*) { return true; })) {
      ClearTypes(command);
    }
  }

  CLI::App app_;
  CommandLine line_;
  CommandInfo info_;
  std::map<std::string, std::string> typed_flags_;
};

std::string FromEnvironment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
}

std::string MistakeOf(const TypedLine& typed, const CLI::Error& error) {
  const auto code = static_cast<CLI::ExitCodes>(error.get_exit_code());
  // Its other errors are about a word that it knows.
  const bool is_vague =
      code == CLI::ExitCodes::ExtrasError || code == CLI::ExitCodes::RequiredError;
  if (std::string advice = is_vague ? TypingAdvice(typed) : ValueAdvice(typed); !advice.empty()) {
    return advice;
  }
  const auto& examples = typed.command().examples;
  return error.what() + (is_vague && !examples.empty() ? "; as in: " + examples[0].line : "");
}

// Before any command, --version is one.
void TakeVersionFlag(const CommandInfo& root, std::vector<std::string>* words) {
  const auto version = std::find_if(words->begin(), words->end(), [](const std::string& word) {
    return word == "--version" || word == "-V";
  });
  if (version != words->end()) {
    const TypedLine before = ReadWords(root, {words->begin(), version});
    if (before.command_name().empty() && before.open_flag == nullptr) {
      *version = "version";
    }
  }
}

// Does the user want errors as JSON, as far as can be told when the settings are not good?
bool WantsJson(const TypedLine& typed, const absl::StatusOr<GlobalOptions>& options) {
  if (options.ok()) {
    return options->format == Format::kJson || options->format == Format::kJsonl;
  }
  const auto flag = typed.flags.find("--output");
  return (flag != typed.flags.end() ? flag->second : FromEnvironment("KVCTL_OUTPUT"))
      .starts_with("json");
}

}  // namespace

CommandInfo DescribeCommands() { return Parser().info(); }

absl::Status CheckCommandLine(const std::vector<std::string>& words) {
  Parser parser;
  std::vector<std::string> own = words;
  const auto program = TakeProgram(parser.info(), &own);
  try {
    parser.Parse(own, program);
  } catch (const CLI::Error& error) {
    return absl::InvalidArgumentError(MistakeOf(ReadWords(parser.info(), own), error));
  }
  return absl::OkStatus();
}

int RunCommandLine(int argc, char** argv) {
  std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (!words.empty() && words[0] == kKeeperWord) {
    return RunKeeper({words.begin() + 1, words.end()});
  }
  Parser parser;
  parser.ReadEnvironment();
  if (!words.empty() && words[0] == "__complete") {
    return RunComplete(parser.info(), {words.begin() + 1, words.end()}, FromEnvironment);
  }
  TakeVersionFlag(parser.info(), &words);
  const auto program = TakeProgram(parser.info(), &words);
  const TypedLine typed = ReadWords(parser.info(), words);
  auto options = ResolveSettings(typed.flags, FromEnvironment, !parser.IsOffline(typed));
  const bool json = WantsJson(typed, options);
  const auto refuse = [&](const std::string& message) {
    PrintError(json, {.code = kExitUsage, .reason = "usage", .message = message});
    return kExitUsage;
  };
  // Help tells of the environment of other commands.
  if (typed.command_name() != "help" && !typed.flags.contains("--help-all")) {
    DropEnvironmentOfOthers(&parser.app(), typed, 0);
  }
  words = WithKeyspace(typed, words, options.ok() ? options->keyspace : "");
  try {
    parser.Parse(words, program);
  } catch (const CLI::Success& success) {  // --help
    return parser.app().exit(success);
  } catch (const CLI::ParseError& error) {
    // Without its settings a line may lack the context's keyspace; that is not the mistake to tell.
    return refuse(options.ok() ? MistakeOf(typed, error) : std::string(options.status().message()));
  }
  if (!options.ok()) {
    return refuse(std::string(options.status().message()));
  }
  options->encoding = parser.line().hex      ? Encoding::kHex
                      : parser.line().base64 ? Encoding::kBase64
                                             : Encoding::kText;
  options->is_encoding_typed = typed.flags.contains("--hex") || typed.flags.contains("--base64");
  options->raw_csv = parser.line().raw_csv;
  options->typed_flags = typed.flags;
  options->keyspace_argument = KeyspaceArgument(ReadWords(parser.info(), words));
  Context context(*std::move(options));
  context.WarnOfUnusedKeyspace(typed.command_name());
  return parser.line().run(context);
}

}  // namespace quorate::kvctl
