#include "tools/kvctl/cli/cli.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/text_parsing.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/resolve_settings.h"
#include "tools/kvctl/cli/suggestions.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/process/supervisor.h"
#include "tools/kvctl/redis/redis_url.h"
#include "tools/kvctl/shell/complete_command.h"

namespace quorate::kvctl {
namespace {

using Words = std::vector<std::string>;

struct GlobalFlags {
  bool hex = false;
  bool base64 = false;
  bool raw_csv = false;
  std::string unread;  // ResolveSettings reads the settings from the words
};

void AddGlobalFlags(Command& root, GlobalFlags& flags) {
  for (const SettingInfo& setting : SettingTable()) {
    const bool is_output = setting.name == "output";
    const std::string usage = (is_output ? "-o,--" : "--") + setting.name + " " + setting.value;
    root.Flag(usage, &flags.unread, setting.help)
        .Default(setting.standard)
        .OneOf(is_output ? FormatNames() : Words());
  }
  root.Flag("--context CONTEXT", &flags.unread, "the context to take settings from");
  root.Flag("--config FILE", &flags.unread, "the file that holds the contexts")
      .Default("~/.config/kvctl/config.toml");
  root.Flag("--hex", &flags.hex, "read and print keys and values as hex");
  root.Flag("--base64", &flags.base64, "read and print keys and values as base64")
      .Excludes({"--hex"});
  root.Flag("--raw-csv", &flags.raw_csv, "with --output csv: do not escape spreadsheet formulas");
}

// Creates the CLI11 option for each kind of Option::Target.
struct OptionBinder {
  template <class T>
  CLI::Option* Call(const std::function<void(const T&)>& take) const {
    return app.add_option_function<T>(option.name, take);
  }
  CLI::Option* operator()(bool* value) const { return app.add_flag(option.name, *value); }
  // Given the optional itself, CLI11 would always set it to false.
  CLI::Option* operator()(std::optional<bool>* value) const {
    return app.add_flag_function(option.name, [value](int64_t given) { *value = given > 0; });
  }
  template <class T>
  CLI::Option* operator()(T* value) const {
    return app.add_option(option.name, *value);
  }
  template <class T>
  CLI::Option* operator()(std::optional<T>* value) const {
    return Call<T>([value](const T& given) { *value = given; });
  }
  CLI::Option* operator()(const Option::Parse& parse) const {
    return Call<std::string>([parse, name = option.name](const std::string& text) {
      if (const std::string error = parse(text); !error.empty()) {
        throw CLI::ValidationError(name, error);
      }
    });
  }
  // TakeProgram has removed the words after "--", so any that arrive here are a mistake.
  CLI::Option* operator()(AfterDashes) const {
    const auto refuse = [](const Words& words) {
      throw CLI::ConversionError("'" + words.front() +
                                 "' is an argument too many; a command goes after --");
    };
    return Call<Words>(refuse)->expected(1, 256);
  }
  CLI::Option* operator()(Unavailable flag) const {
    // CLI11 would prefix a ValidationError with the flag's name, which is empty for a hidden flag.
    const auto refuse = [message = option.name + " " + flag.why](const auto&...) {
      throw CLI::ConversionError(message);
    };
    return (flag.takes_value ? Call<std::string>(refuse)
                             : app.add_flag_callback(option.name, refuse))
        ->group("");
  }

  CLI::App& app;
  const Option& option;
};

// Replaces a size such as 16MiB with its number of bytes. Returns an error message, or "".
std::string ExpandSize(std::string& text) {
  const auto bytes = ParseSize(text);
  if (bytes.ok()) {
    text = fmt::to_string(*bytes);
  }
  return text.starts_with("0x") ? "" : std::string(bytes.status().message());  // CLI11 reads hex
}

CLI::Option* BindOption(CLI::App& app, const Option& option) {
  CLI::Option* bound = std::visit(OptionBinder{app, option}, option.target);
  bound->description(option.help)->required(option.required);
  if (!option.default_text.empty()) {
    bound->default_str(option.default_text);
  }
  if (!option.choices.empty()) {
    bound->check(CLI::IsMember(option.choices).description(""));
    bound->type_name(fmt::format("{}", fmt::join(option.choices, "|")));
  }
  if (!option.placeholder.empty() || bound->get_positional()) {
    bound->type_name(option.placeholder);
  }
  if (option.size_units) {
    bound->transform(CLI::Validator(ExpandSize, ""));
  }
  if (option.range) {
    CLI::Validator range = CLI::Range(option.range->first, option.range->second);
    bound->check(option.range->second == INT64_MAX ? range.description("") : range);
  }
  if (option.positive) {
    bound->check(CLI::PositiveNumber);
  }
  if (option.values) {
    bound->expected(option.values->first, option.values->second);
  }
  // Such a flag is repeated or has commas, so that it does not take the arguments behind it.
  if (std::holds_alternative<Words*>(option.target) && !bound->get_positional() && !option.values) {
    bound->allow_extra_args(false)->delimiter(',');
  }
  if (option.not_empty) {
    bound->check([](const std::string& text) {
      return text.empty() ? "it is empty; give a value or leave the flag out" : "";
    });
  }
  if (option.verbatim) {  // undoes GuardKeys
    bound->transform(
        [](std::string word) { return word.erase(0, word.starts_with('\0') ? 1 : 0); });
  }
  for (const std::string& other : option.excludes) {
    bound->excludes(app.get_option(other));
  }
  return option.needs.empty() ? bound : bound->needs(app.get_option(option.needs));
}

// Puts a NUL, which no real word contains, before each argument after the keyspace, so that CLI11
// keeps it whole.
void GuardKeys(const TypedLine& typed, Words* words) {
  for (size_t i = 1; i < typed.argument_places.size(); ++i) {
    (*words)[typed.argument_places[i]].insert(0, 1, '\0');
  }
  // After the last required argument, CLI11 would end the command at "--".
  if (typed.flags_ended && typed.arguments.size() > 2) {
    words->erase(words->begin() + static_cast<ptrdiff_t>(typed.dashes_place));
  }
  if (std::find(words->begin(), words->end(), "--prefix=") != words->end()) {
    throw CLI::ConversionError("--prefix is empty");  // CLI11 would take the next word
  }
}

// CLI11 reads the environment for every command, not only the chosen one. Another command could
// then refuse a variable, or overwrite a flag whose storage it shares. `depth` is the index of
// `app` in typed.path, or the path's size if it is not on it.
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

FlagInfo DescribeFlag(const CLI::Option& flag, const Words& choices) {
  const bool is_switch = flag.get_items_expected_max() == 0;
  return {.name = "--" + flag.get_lnames().at(0),
          .short_name = flag.get_snames().empty() ? "" : "-" + flag.get_snames()[0],
          .value = is_switch ? "" : flag.get_type_name(),
          .value_optional = !is_switch && flag.get_items_expected_min() == 0,
          .help = flag.get_description(),
          .standard = flag.get_default_str(),
          .environment = flag.get_envname(),
          .choices = choices};
}

class FittingFormatter final : public CLI::Formatter {
 public:
  FittingFormatter() { column_width(30); }
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    return FittedHelp(Formatter::make_help(app, std::move(name), mode), get_column_width());
  }
};

// Owns a command tree, its CLI11 parser and its description, which point at each other.
class Parser {
 public:
  Parser(Command root, bool with_environment)
      : root_(std::move(root)), app_(root_.help, root_.name), with_environment_(with_environment) {
    app_.set_help_all_flag("--help-all", "Print the help of all commands");
    app_.formatter(std::make_shared<FittingFormatter>());
    AddGlobalFlags(root_, flags_);
    info_ = Bind(root_, app_);
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;

  // `program` is the result of TakeProgram. Throws CLI::Error.
  void Parse(Words words, const std::optional<Words>& program) {
    if (program && program->empty()) {
      throw CLI::ConversionError("no command follows --");
    }
    const TypedLine typed = ReadWords(info_, words);
    const auto [command, app] = Find(typed);
    for (const Option& option : command->options) {
      if (const auto* rest = std::get_if<AfterDashes>(&option.target); rest != nullptr && program) {
        *rest->words = *program;
        app->get_option(option.name)->required(false);
      }
      if (typed.flags.contains(option.name)) {
        for (const std::string& other : option.excludes) {
          app->get_option(other)->required(false);
        }
      } else if (!option.needs.empty() && option.from_environment) {
        app->get_option(option.name)->remove_needs(app->get_option(option.needs));
      }
    }
    if (std::ranges::any_of(command->options, &Option::verbatim)) {
      GuardKeys(typed, &words);
    }
    RefuseSwallowedFlag(words);
    std::reverse(words.begin(), words.end());
    app_.parse(std::move(words));
    RefuseBadEnvironment(&app_);
  }

  std::pair<const Command*, CLI::App*> Find(const TypedLine& typed) {
    const Command* command = &root_;
    CLI::App* app = &app_;
    for (size_t i = 1; i < typed.path.size(); ++i) {
      command = &*std::ranges::find(command->commands, typed.path[i]->name, &Command::name);
      app = app->get_subcommand(command->name);
    }
    return {command, app};
  }

  // Runs the command that Parse chose.
  absl::Status Run(Context& context) const { return chosen_->run(context); }

  [[nodiscard]] const CommandInfo& info() const { return info_; }
  [[nodiscard]] const GlobalFlags& flags() const { return flags_; }
  CLI::App& app() { return app_; }

 private:
  // Adds the options and subcommands of `command` to `app`, and returns their description.
  CommandInfo Bind(const Command& command, CLI::App& app) {
    CommandInfo info{command.name, command.help, {}, {}, {}, command.examples, command.hidden};
    for (const CLI::Option* help : app.get_options()) {
      info.flags.push_back(DescribeFlag(*help, {}));
    }
    for (const Option& option : command.options) {
      CLI::Option* bound = BindOption(app, option);
      if (bound->get_positional()) {
        info.arguments.push_back(
            {.name = option.name,
             .meaning = option.completion.empty() ? option.name : option.completion,
             .help = option.help,
             .required = option.required,
             .repeated = bound->get_items_expected_max() > 1,
             .choices = option.choices});
        continue;
      }
      if (with_environment_ && option.from_environment) {
        bound->envname(VariableOf(bound->get_lnames().at(0)));
      }
      if (!std::holds_alternative<Unavailable>(option.target)) {
        info.flags.push_back(DescribeFlag(*bound, option.choices));
      }
    }
    if (command.commands.empty()) {
      app.callback([this, &command] { chosen_ = &command; });
    } else {
      app.require_subcommand(1);
    }
    for (const Command& child : command.commands) {
      info.commands.push_back(
          Bind(child, *app.add_subcommand(child.name, child.help)->fallthrough()));
    }
    // The footer and the group come last, because subcommands would inherit them.
    std::string footer = command.examples.empty() ? "" : "Examples:\n";
    for (const Example& example : command.examples) {
      footer += fmt::format("  {}\n      {}\n", example.line, example.help);
    }
    app.footer(footer);
    if (command.hidden) {
      app.group("");
    } else if (!command.heading.empty()) {
      app.group(command.heading);
    }
    return info;
  }

  Command root_;
  CLI::App app_;
  const bool with_environment_;
  GlobalFlags flags_;
  CommandInfo info_;
  const Command* chosen_ = nullptr;
};

std::string FromEnvironment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
}

std::string UsageMessage(const TypedLine& typed, const CLI::Error& error) {
  const auto code = static_cast<CLI::ExitCodes>(error.get_exit_code());
  // CLI11's other errors already name the offending word.
  const bool is_vague =
      code == CLI::ExitCodes::ExtrasError || code == CLI::ExitCodes::RequiredError;
  if (std::string advice = is_vague ? SuggestCorrection(typed) : ExplainBadValue(typed);
      !advice.empty()) {
    return advice;
  }
  const auto& examples = typed.command().examples;
  return error.what() + (is_vague && !examples.empty() ? "; as in: " + examples[0].line : "");
}

// Before any command, --version means the version command.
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

// Decides whether errors are JSON, even if the settings are invalid.
bool WantsJson(const TypedLine& typed, const absl::StatusOr<GlobalOptions>& options) {
  if (options.ok()) {
    return options->format == Format::kJson || options->format == Format::kJsonl;
  }
  const auto flag = typed.flags.find("--output");
  return (flag != typed.flags.end() ? flag->second : FromEnvironment("KVCTL_OUTPUT"))
      .starts_with("json");
}

}  // namespace

Command AllCommands() {
  Command root{.name = "kvctl",
               .help = "The Quorate command line. Exit codes and output formats: kvctl man"};
  const auto add = [&root](const char* heading, std::initializer_list<AddCommandFunction*> group) {
    for (AddCommandFunction* add_command : group) {
      add_command(root);
    }
    for (Command& command : root.commands) {
      if (command.heading.empty()) {
        command.heading = heading;
      }
    }
  };
  add("Cluster",
      {AddInitCommand, AddStatusCommand, AddHealthCommand, AddTasksCommand, AddTopCommand,
       AddConsoleCommand, AddNodeCommand, AddClusterCommand, AddBalanceCommand, AddWhatIfCommand});
  add("Keyspaces", {AddKeyspaceCommand, AddStalenessCommands, AddPartitionCommand, AddRepairCommand,
                    AddConflictsCommand});
  add("Keys", {AddPutCommand, AddGetCommand, AddDelCommand, AddIncrCommand, AddTouchCommand,
               AddBatchCommand, AddScanCommand, AddWatchCommand, AddLockCommand});
  add("Bulk data and backups", {AddImportCommand, AddExportCommand, AddBackupCommand,
                                AddRestoreCommand, AddRedisCommand, AddLoadCommand});
  add("Security and quotas", {AddCertCommand, AddUserCommand, AddAuthCommand, AddQuotaCommand});
  add("Tools",
      {AddContextCommand, AddDemoCommand, AddShellCommand, AddVersionCommand, AddHelpCommand});
  return root;
}

CommandInfo DescribeCommands(bool with_environment) {
  return Parser(AllCommands(), with_environment).info();
}

std::string HelpText(const std::vector<std::string>& path) {
  Parser parser(AllCommands(), /*with_environment=*/true);
  const CLI::App* app = parser.Find(ReadWords(parser.info(), path)).second;
  const std::string name = path.empty() ? "kvctl" : fmt::format("kvctl {}", fmt::join(path, " "));
  return app->get_formatter()->make_help(app, name, CLI::AppFormatMode::Normal);
}

absl::Status CheckCommandLine(const std::vector<std::string>& words, Command root) {
  Parser parser(std::move(root), /*with_environment=*/false);
  std::vector<std::string> own = words;
  const auto program = TakeProgram(parser.info(), &own);
  try {
    parser.Parse(own, program);
  } catch (const CLI::Error& error) {
    return absl::InvalidArgumentError(UsageMessage(ReadWords(parser.info(), own), error));
  }
  return absl::OkStatus();
}

int RunCommandLine(int argc, char** argv) {
  std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  std::for_each(argv, argv + argc, BlankUrlPassword);
  if (!words.empty() && words[0] == kSupervisorArgument) {
    return RunSupervisor({words.begin() + 1, words.end()});
  }
  Parser parser(AllCommands(), /*with_environment=*/true);
  if (!words.empty() && words[0] == "__complete") {
    return RunComplete(parser.info(), {words.begin() + 1, words.end()}, FromEnvironment);
  }
  TakeVersionFlag(parser.info(), &words);
  const auto program = TakeProgram(parser.info(), &words);
  const TypedLine typed = ReadWords(parser.info(), words);
  const bool offline = typed.path.size() == 1 || parser.Find(typed).first->offline;
  auto options = ResolveSettings(typed.flags, FromEnvironment, !offline);
  const bool json = WantsJson(typed, options);
  const auto refuse = [&](const std::string& message) {
    PrintError(
        json, /*command=*/"",
        {.code = kExitUsage, .reason = "usage", .message = WithoutUrlPasswords(message, words)});
    return kExitUsage;
  };
  // --help-all lists the variables of the other commands too.
  if (!typed.flags.contains("--help-all")) {
    DropEnvironmentOfOthers(&parser.app(), typed, 0);
  }
  words = WithKeyspace(typed, words, options.ok() ? options->keyspace : "");
  try {
    parser.Parse(words, program);
  } catch (const CLI::Success& success) {  // --help
    return parser.app().exit(success);
  } catch (const CLI::ParseError& error) {
    // Invalid settings may be why the keyspace is missing, so report them instead.
    return refuse(options.ok() ? UsageMessage(typed, error)
                               : std::string(options.status().message()));
  }
  if (!options.ok()) {
    return refuse(std::string(options.status().message()));
  }
  options->encoding = parser.flags().hex      ? Encoding::kHex
                      : parser.flags().base64 ? Encoding::kBase64
                                              : Encoding::kText;
  options->command = typed.command_name();
  options->raw_csv = parser.flags().raw_csv;
  options->typed_flags = typed.flags;
  options->keyspace_argument = KeyspaceArgument(ReadWords(parser.info(), words));
  if (const absl::Status named = CheckOneKeyspace(*options); !named.ok()) {
    return refuse(std::string(named.message()));
  }
  Context context(*std::move(options));
  return context.Report(parser.Run(context));
}

}  // namespace quorate::kvctl
