#include "tools/kvctl/cli/resolve_settings.h"

#include <algorithm>
#include <cctype>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/config_file.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

struct SettingValue {
  std::string value;
  std::string from;   // as in SettingOrigin; empty: it was not set
  std::string where;  // for errors: "--timeout", "KVCTL_TIMEOUT"
};

SettingValue FromFlagOrEnvironment(const std::string& name,
                                   const std::map<std::string, std::string>& flags,
                                   const Environment& environment) {
  if (const auto flag = flags.find("--" + name); flag != flags.end()) {
    return {flag->second, "flag", "--" + name};
  }
  const std::string variable = VariableOf(name);
  if (std::string value = environment(variable); !value.empty()) {
    return {std::move(value), "environment", variable};
  }
  return {};
}

absl::Status Refuse(const std::string& what) { return absl::InvalidArgumentError(what); }

// The context in use, empty settings without one.
absl::StatusOr<Settings> FindContext(const std::map<std::string, std::string>& flags,
                                     const Environment& environment, GlobalOptions* options) {
  const SettingValue wanted = FromFlagOrEnvironment("context", flags, environment);
  const bool file_named = !FromFlagOrEnvironment("config", flags, environment).from.empty();
  auto config = options->config_file.empty() ? absl::NotFoundError("no file of contexts is known")
                                             : ReadConfig(options->config_file);
  if (absl::IsNotFound(config.status()) && !file_named) {
    if (wanted.value.empty()) {
      return Settings();
    }
    return Refuse(fmt::format("{}: there is no context '{}': {}; `kvctl context set` makes one",
                              wanted.where, wanted.value, std::string(config.status().message())));
  }
  if (!config.ok()) {
    return Refuse(std::string(config.status().message()));
  }
  options->context = wanted.from.empty() ? config->current : wanted.value;
  if (options->context.empty()) {
    return Settings();
  }
  const auto found = config->contexts.find(options->context);
  if (found == config->contexts.end()) {
    std::string names;
    for (const auto& [name, settings] : config->contexts) {
      names += (names.empty() ? "" : ", ") + name;
    }
    return Refuse(fmt::format("{}: there is no context '{}' in {}; there {}", wanted.where,
                              wanted.value, options->config_file,
                              names.empty() ? "are none" : "are: " + names));
  }
  return found->second;
}

// Ranks the setting's source by precedence.
int WeightOf(std::string_view name, const GlobalOptions& options) {
  const std::string& from =
      std::find_if(options.origins.begin(), options.origins.end(), [name](const auto& origin) {
        return origin.name == name;
      })->from;
  return from == "flag" ? 3 : from == "environment" ? 2 : from == "context" ? 1 : 0;
}

}  // namespace

std::string VariableOf(std::string name) {
  std::transform(name.begin(), name.end(), name.begin(), [](unsigned char c) {
    return c == '-' ? '_' : static_cast<char>(std::toupper(c));
  });
  return "KVCTL_" + name;
}

std::string ConfigPath(const std::map<std::string, std::string>& flags,
                       const Environment& environment) {
  if (const SettingValue given = FromFlagOrEnvironment("config", flags, environment);
      !given.from.empty()) {
    return given.value;
  }
  // The standard has relative paths ignored.
  if (const std::string xdg = environment("XDG_CONFIG_HOME"); xdg.starts_with('/')) {
    return xdg + "/kvctl/config.toml";
  }
  const std::string home = environment("HOME");
  return home.empty() ? "" : home + "/.config/kvctl/config.toml";
}

absl::StatusOr<GlobalOptions> ResolveSettings(const std::map<std::string, std::string>& flags,
                                              const Environment& environment, bool use_context) {
  GlobalOptions options;
  options.config_file = ConfigPath(flags, environment);
  ASSIGN_OR_RETURN(auto context,
                   use_context ? FindContext(flags, environment, &options) : Settings());
  for (const SettingInfo& setting : SettingTable()) {
    SettingValue given = FromFlagOrEnvironment(setting.name, flags, environment);
    if (const auto value = context.find(setting.name);
        given.from.empty() && value != context.end()) {
      given = {value->second, "context", "context " + options.context};
    }
    if (given.from.empty()) {
      options.origins.push_back({setting.name, setting.standard, "default"});
      continue;
    }
    if (const auto status = ApplySetting(setting.name, given.value, &options); !status.ok()) {
      return Refuse(fmt::format("{}: {}", given.where, std::string(status.message())));
    }
    options.origins.push_back({setting.name, given.value, given.from});
  }
  if (options.credentials.ca_file == kNoAuthority) {
    options.credentials = {};
  }
  // Nodes use the token if they get both it and a certificate.
  if (options.credentials.token_file == kNoAuthority ||
      WeightOf("cert", options) > WeightOf("token-file", options)) {
    options.credentials.token_file.clear();
  }
  return options;
}

std::vector<std::string> WithKeyspace(const TypedLine& line, std::vector<std::string> words,
                                      const std::string& keyspace) {
  const auto& arguments = line.command().arguments;
  const bool takes_keyspace = !arguments.empty() && arguments[0].name == "KEYSPACE";
  if (keyspace.empty() || !takes_keyspace) {
    return words;
  }
  size_t others = 0;
  for (size_t i = 1; i < arguments.size(); ++i) {
    others += arguments[i].required && !arguments[i].repeated ? 1 : 0;
  }
  if (line.command_name() == "del" && line.flags.contains("--prefix")) {
    others = 0;
  }
  if (line.arguments.size() != others) {
    return words;
  }
  const size_t place = line.argument_places.empty() ? words.size() : line.argument_places[0];
  words.insert(words.begin() + static_cast<std::ptrdiff_t>(place), keyspace);
  return words;
}

std::string KeyspaceArgument(const TypedLine& line) {
  const auto& arguments = line.command().arguments;
  const bool takes_keyspace = !arguments.empty() && arguments[0].meaning == "KEYSPACE";
  return takes_keyspace && !line.arguments.empty() ? line.arguments[0] : "";
}

absl::Status CheckOneKeyspace(const GlobalOptions& options) {
  const std::string& argument = options.keyspace_argument;
  if (!options.typed_flags.contains("--keyspace") || options.keyspace.empty() || argument.empty() ||
      argument == options.keyspace) {
    return absl::OkStatus();
  }
  return Refuse(fmt::format(
      "--keyspace names {}, but the first argument, {}, stands where the keyspace belongs; give "
      "the keyspace as the first argument, and leave out --keyspace",
      options.keyspace, Printable(argument)));
}

std::optional<std::vector<std::string>> TakeProgram(const CommandInfo& root,
                                                    std::vector<std::string>* words) {
  for (auto word = words->begin(); word != words->end(); ++word) {
    if (*word != "--") {
      continue;
    }
    const TypedLine before = ReadWords(root, {words->begin(), word});
    if (before.open_flag != nullptr) {
      continue;  // a flag's value
    }
    if (before.command_name() != "watch" && before.command_name() != "lock") {
      break;
    }
    std::vector<std::string> program(word + 1, words->end());
    words->erase(word, words->end());
    return program;
  }
  return std::nullopt;
}

}  // namespace quorate::kvctl
