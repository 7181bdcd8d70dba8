// How a command declares its arguments, flags, help and handler. cli.cc translates these plain
// values for CLI11, whose header takes seconds to compile.
#ifndef TOOLS_KVCTL_CLI_COMMAND_H_
#define TOOLS_KVCTL_CLI_COMMAND_H_

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/status_macros.h"
#include "tools/kvctl/cli/command_info.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

// Receives the words after "--" unparsed.
struct AfterDashes {
  std::vector<std::string>* words;
};

// A reserved flag. Help omits it, and using it is a usage error.
struct Unavailable {
  bool takes_value = false;
  const char* why = "is not yet available in this version";
};

// A flag or a positional argument. The setters can be chained.
class Option {
 public:
  // Stores a value and returns "", or returns what is wrong with it.
  using Parse = std::function<std::string(const std::string&)>;
  // Where the value goes. A bool makes the flag a switch.
  using Target =
      std::variant<bool*, std::optional<bool>*, std::string*, std::optional<std::string>*,
                   std::vector<std::string>*, uint32_t*, std::optional<uint32_t>*, uint64_t*,
                   int64_t*, double*, Parse, AfterDashes, Unavailable>;
  using Names = std::vector<std::string>;

  // Sets the default that help shows. The target's initial value is the one that applies.
  Option& Default(std::string text) { return Set(default_text, std::move(text)); }
  Option& OneOf(Names names) { return Set(choices, std::move(names)); }
  Option& Range(int64_t min, int64_t max = INT64_MAX) { return Set(range, std::pair(min, max)); }
  Option& Positive() { return Set(positive, true); }
  // Sets how many values the option takes.
  Option& Values(int min, int max) { return Set(values, std::pair(min, max)); }
  Option& WithSizeUnits() { return Set(size_units, true); }
  // Refuses an empty value, which usually comes from an unset shell variable.
  Option& NotEmpty() { return Set(not_empty, true); }
  // Keeps CLI11 from reading an argument such as "[a,b]" or "{}" as a list.
  Option& Verbatim() { return Set(verbatim, true); }
  // Ignores KVCTL_<FLAG>. Use it if the flag's name means something else in another command.
  Option& NoEnvironment() { return Set(from_environment, false); }
  Option& CompleteAs(std::string kind) { return Set(completion, std::move(kind)); }
  // Both refer to options declared earlier. A flag that excludes a required argument replaces it.
  // Needs is not checked for a value from the environment, which may be "false".
  Option& Excludes(Names names) { return Set(excludes, std::move(names)); }
  Option& Needs(std::string flag) { return Set(needs, std::move(flag)); }

  std::string name;
  std::string placeholder{};
  Target target;
  std::string help;
  bool required = false;
  std::string default_text{}, completion{}, needs{};
  Names choices{}, excludes{};
  std::optional<std::pair<int64_t, int64_t>> range{};
  std::optional<std::pair<int, int>> values{};
  bool positive = false, size_units = false, not_empty = false, verbatim = false;
  bool from_environment = true;

 private:
  Option& Set(auto& field, auto value) {
    field = std::move(value);
    return *this;
  }
};

// A node of the command tree. References that its methods return are valid as long as it lives.
struct Command {
  // Adds a group of subcommands.
  Command& Add(std::string word, std::string summary) {
    return commands.emplace_back(Command{.name = std::move(word), .help = std::move(summary)});
  }

  // Adds a command whose status is handler(context, flags...). A handler that takes a
  // client::Client* after the context gets a connected client.
  template <class Handler, class... Flags>
  Command& Add(std::string word, std::string summary, Handler handler, Flags&... flags) {
    Command& command = Add(std::move(word), std::move(summary));
    command.run = [handler, &flags...](Context& context) -> absl::Status {
      if constexpr (std::is_invocable_v<Handler, Context&, Flags&...>) {
        return handler(context, flags...);
      } else {
        ASSIGN_OR_RETURN(client::Client* const client, context.Connect());
        return handler(context, client, flags...);
      }
    };
    return command;
  }

  // Returns storage for parsed values, which this command owns.
  template <class Flags>
  Flags& NewFlags() {
    return *static_cast<Flags*>(storage.emplace_back(std::make_shared<Flags>()).get());
  }

  // `usage` is "--name", or "--name PLACEHOLDER".
  Option& Flag(const std::string& usage, Option::Target target, std::string text);
  // `usage` is "NAME", or "[NAME]" if the argument is optional.
  Option& Argument(const std::string& usage, Option::Target target, std::string text = "");

  std::string name;
  std::string help;
  std::vector<Example> examples{};
  std::string heading{};  // under which the help lists a top-level command
  bool offline = false;   // it takes no settings from a context
  bool hidden = false;    // it works, but help, completion and the man page do not list it
  std::function<absl::Status(Context&)> run{};
  std::list<Option> options{};
  std::list<Command> commands{};
  std::vector<std::shared_ptr<void>> storage{};
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_COMMAND_H_
