#include "server/options/kvd_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <fstream>
#include <iterator>
#include <string_view>
#include <utility>

#include "common/address.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "server/options/config_keys.h"
#include "server/options/option_values.h"

namespace quorate {
namespace {

using Given = KvdOptions::Typed;
using GivenOptions = std::map<std::string, Given>;

struct Arguments {
  KvdCommand::Action action = KvdCommand::Action::kRun;
  std::string config_file;
  GivenOptions given;
};

absl::Status Refuse(const std::string& what) { return absl::InvalidArgumentError(what); }

// Suggests the option closest to the unknown `name`, prefixed with `dashes`.
std::string AdviceOnOption(std::string_view name, std::string_view dashes) {
  std::vector<std::string> names;
  for (const KvdOptionInfo& option : KvdOptionTable()) {
    names.push_back(option.name);
  }
  name.remove_prefix(std::min(name.find_first_not_of('-'), name.size()));
  const std::string nearest = NearestWord(name, names);
  return nearest.empty() ? "" : fmt::format(" (did you mean {}{}?)", dashes, nearest);
}

absl::StatusOr<Arguments> SplitArguments(const std::vector<std::string>& arguments) {
  using Action = KvdCommand::Action;
  static const std::map<std::string, Action> kActions = {{"--help", Action::kHelp},
                                                         {"-h", Action::kHelp},
                                                         {"--version", Action::kVersion},
                                                         {"--print-config", Action::kSampleConfig},
                                                         {"--check-ready", Action::kCheckReady}};
  Arguments split;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (const auto action = kActions.find(argument); action != kActions.end()) {
      split.action = action->second;
      // The other actions ignore all options, so parsing stops here.
      if (split.action == Action::kCheckReady) {
        continue;
      }
      return split;
    }
    const size_t equals = argument.find('=');
    const std::string flag = argument.substr(0, equals);
    const std::string name = flag.starts_with("--") ? flag.substr(2) : "";
    const OptionSpec* spec = FindOption(name);
    const bool takes_value = spec == nullptr || !spec->value.empty();
    if (spec == nullptr && name != "config") {
      return Refuse(fmt::format("{} is not an option of kvd{}; `kvd --help` lists them", argument,
                                AdviceOnOption(flag, "--")));
    }
    if (!takes_value && equals != std::string::npos) {
      return Refuse(fmt::format("{} takes no value; write it alone", flag));
    }
    std::string value;
    if (equals != std::string::npos) {
      value = argument.substr(equals + 1);
    } else if (takes_value) {
      if (++i == arguments.size()) {
        return Refuse(fmt::format("{} needs a value: {} {}", flag, flag,
                                  spec == nullptr ? "FILE" : spec->value));
      }
      value = arguments[i];
    }
    if (spec == nullptr) {
      split.config_file = value;
      continue;
    }
    Given& given = split.given[name];
    given.where = flag;
    if (!given.values.empty() && !spec->repeatable) {
      return Refuse(fmt::format("{} is given twice; give it once", flag));
    }
    given.values.push_back(value);
  }
  return split;
}

bool IsWildcard(const std::string& address) {
  const std::string host = HostAndPortOf(address).host;
  return host == "0.0.0.0" || host == "::" || host == "*";
}

absl::Status SettleTls(KvdOptions* options) {
  const TlsPaths& paths = options->tls_paths;
  const TlsMode mode = options->tls.value_or(paths.empty() ? TlsMode::kOff : TlsMode::kRequire);
  options->tls = mode;
  for (const auto& [flag, path] :
       {std::pair("--tls-ca", paths.ca), std::pair("--tls-cert", paths.cert),
        std::pair("--tls-key", paths.key)}) {
    if (mode != TlsMode::kOff && path.empty()) {
      return Refuse(
          fmt::format("{} is missing: TLS needs --tls-ca, --tls-cert and --tls-key; "
                      "`kvctl cert ca` and `kvctl cert node` make these files",
                      flag));
    }
  }
  return absl::OkStatus();
}

absl::Status SettlePorts(KvdOptions* settled) {
  const KvdOptions& options = *settled;
  std::vector<std::pair<std::string, std::string>> listens = {
      {"--listen", options.listen},
      {"--http", options.http},
      {"--peer-listen", options.peer_listen}};
  if (!options.http_data.empty()) {
    listens.emplace_back("--http-data", options.http_data);
  }
  if (!options.resp.empty()) {
    listens.emplace_back("--resp", options.resp);
  }
  for (size_t i = 0; i < listens.size(); ++i) {
    const auto& [flag, address] = listens[i];
    const bool is_exposed = !options.insecure && !IsLoopback(address);
    if (is_exposed && options.tls != TlsMode::kRequire) {
      return Refuse(fmt::format(
          "{} {} would serve other machines, and TLS is not required: whoever reaches the port "
          "could read and write everything. Listen on 127.0.0.1, give the node certificates "
          "(`kvctl "
          "cert`), or accept it with --insecure",
          flag, address));
    }
    settled->requires_auth = settled->requires_auth || (is_exposed && flag != "--peer-listen");
    for (size_t other = 0; other < i; ++other) {
      if (listens[other].second == address) {
        return Refuse(fmt::format("{} and {} are both {}; give each a port of its own",
                                  listens[other].first, flag, address));
      }
    }
  }
  return absl::OkStatus();
}

// Checks the options against each other and fills in derived defaults.
absl::Status CheckTogether(KvdOptions* options) {
  if (options->data_dir.empty()) {
    return Refuse(
        "--data-dir is missing: specify a directory for this node's data, such as --data-dir "
        "/var/lib/quorate");
  }
  absl::Status status = SettleTls(options);
  status.Update(SettlePorts(options));
  if (!status.ok()) {
    return status;
  }
  // Otherwise it might refuse writes before there is anything to cut.
  if (options->log_bytes_max / 4 < options->log_keep_bytes) {
    return Refuse(fmt::format(
        "--log-bytes-max {} is less than four times --log-keep-bytes {}; raise the one or lower "
        "the other",
        SizeText(options->log_bytes_max), SizeText(options->log_keep_bytes)));
  }
  if (options->advertise.empty()) {
    options->advertise = options->listen;
  }
  if (options->advertise_peer.empty()) {
    options->advertise_peer = options->peer_listen;
  }
  const auto reachable = [&named = options->advertise](const std::string& listen) {
    return IsWildcard(listen) ? named.substr(0, named.rfind(':') + 1) + HostAndPortOf(listen).port
                              : listen;
  };
  options->advertise_http = reachable(options->http);
  if (options->advertise_resp.empty() || options->resp.empty()) {
    options->advertise_resp = reachable(options->resp);
  }
  for (const auto& [flag, address] : {std::pair("--advertise", options->advertise),
                                      std::pair("--advertise-peer", options->advertise_peer),
                                      std::pair("--advertise-resp", options->advertise_resp)}) {
    if (IsWildcard(address)) {
      return Refuse(
          fmt::format("others cannot reach this node at {}; name an address of this "
                      "machine with {} HOST:PORT",
                      address, flag));
    }
  }
  return absl::OkStatus();
}

// Later layers override earlier ones.
absl::StatusOr<KvdOptions> Combine(const std::vector<GivenOptions>& layers) {
  GivenOptions all;
  for (const GivenOptions& layer : layers) {
    for (const auto& [name, given] : layer) {
      all[name] = given;
    }
  }
  KvdOptions options;
  options.typed = all;
  for (const auto& [name, given] : all) {
    for (const std::string& value : given.values) {
      if (const Problem problem = FindOption(name)->set(value, &options); !problem.empty()) {
        return Refuse(fmt::format("{}: {}", given.where, problem));
      }
    }
  }
  return options;
}

// A switch set to false yields an empty list, which still overrides earlier layers.
absl::StatusOr<std::vector<std::string>> SwitchValues(const std::string& where,
                                                      const std::vector<std::string>& values) {
  const std::string value = values.size() == 1 ? values.front() : "";
  if (value == "true" || value == "True" || value == "TRUE") {
    return values;
  }
  if (value == "false" || value == "False" || value == "FALSE") {
    return std::vector<std::string>();
  }
  return Refuse(fmt::format("{}: write true or false", where));
}

absl::StatusOr<GivenOptions> FromConfig(const std::string& config, const std::string& source) {
  ASSIGN_OR_RETURN(auto keys, ReadConfigKeys(config, source));
  GivenOptions given;
  for (ConfigKey& key : keys) {
    const std::string where = fmt::format("{}:{}: {}", source, key.line, key.name);
    const OptionSpec* spec = FindOption(key.name);
    if (spec == nullptr) {
      return Refuse(fmt::format("{} is not an option of kvd{}; `kvd --print-config` lists them",
                                where, AdviceOnOption(key.name, "")));
    }
    if (spec->value.empty()) {
      ASSIGN_OR_RETURN(auto values, SwitchValues(where, key.values));
      given[key.name] = {where, std::move(values)};
      continue;
    }
    if (key.name == "join") {
      key.values = {fmt::format("{}", fmt::join(key.values, ","))};
    }
    if (key.values.size() != 1 && !spec->repeatable) {
      return Refuse(fmt::format("{}: takes one value, not a list", where));
    }
    given[key.name] = {where, std::move(key.values)};
  }
  return given;
}

constexpr std::string_view kVariablePrefix = "KVD_";
constexpr char kConfigVariable[] = "KVD_CONFIG";

// KVD_DATA_DIR → data-dir.
std::string OptionOfVariable(std::string_view variable) {
  std::string name(variable.substr(kVariablePrefix.size()));
  for (char& c : name) {
    c = c == '_' ? '-' : static_cast<char>(std::tolower(c));
  }
  return name;
}

absl::StatusOr<GivenOptions> FromEnvironment(const Environment& environment,
                                             std::vector<std::string>* ignored) {
  GivenOptions given;
  for (const auto& [variable, value] : environment) {
    // Set to nothing is how compose files leave a variable out.
    if (!variable.starts_with(kVariablePrefix) || variable == kConfigVariable || value.empty()) {
      continue;
    }
    const std::string name = OptionOfVariable(variable);
    const OptionSpec* spec = FindOption(name);
    if (spec == nullptr) {
      ignored->push_back(variable);
    } else if (spec->value.empty()) {
      ASSIGN_OR_RETURN(auto values, SwitchValues(variable, {value}));
      given[name] = {variable, std::move(values)};
    } else {
      given[name] = {variable, spec->repeatable ? SplitList(value) : std::vector{value}};
    }
  }
  return given;
}

absl::StatusOr<KvdCommand> Finish(const Arguments& arguments, const Environment& environment,
                                  const std::string& config, const std::string& source) {
  using Action = KvdCommand::Action;
  KvdCommand command;
  command.action = arguments.action;
  if (command.action != Action::kRun && command.action != Action::kCheckReady) {
    return command;
  }
  ASSIGN_OR_RETURN(auto from_config, FromConfig(config, source));
  ASSIGN_OR_RETURN(auto from_environment,
                   FromEnvironment(environment, &command.ignored_environment));
  ASSIGN_OR_RETURN(command.options,
                   Combine({std::move(from_config), std::move(from_environment), arguments.given}));
  if (command.action == Action::kRun) {
    RETURN_IF_ERROR(CheckTogether(&command.options));
  }
  return command;
}

// Returns the source (--config, or else KVD_CONFIG) for error messages, and the file's path.
std::pair<std::string, std::string> ConfigFile(const Arguments& arguments,
                                               const Environment& environment) {
  if (!arguments.config_file.empty()) {
    return {"--config", arguments.config_file};
  }
  const auto variable = environment.find(kConfigVariable);
  return {kConfigVariable, variable == environment.end() ? "" : variable->second};
}

}  // namespace

absl::StatusOr<KvdCommand> ParseKvdOptions(const std::vector<std::string>& arguments,
                                           const Environment& environment,
                                           const std::string& config, const std::string& source) {
  ASSIGN_OR_RETURN(auto split, SplitArguments(arguments));
  return Finish(split, environment, config, source);
}

absl::StatusOr<KvdCommand> ParseKvdCommandLine(const std::vector<std::string>& arguments,
                                               const Environment& environment) {
  ASSIGN_OR_RETURN(auto split, SplitArguments(arguments));
  const auto [named_by, path] = ConfigFile(split, environment);
  const bool reads =
      split.action == KvdCommand::Action::kRun || split.action == KvdCommand::Action::kCheckReady;
  std::string config;
  if (reads && !path.empty()) {
    std::ifstream file(path);
    if (!file) {
      return Refuse(
          fmt::format("{}: {} cannot be read; check the name and its permissions", named_by, path));
    }
    config.assign(std::istreambuf_iterator<char>(file), {});
  }
  return Finish(split, environment, config, path);
}

std::vector<KvdSetting> SettingsOf(const KvdOptions& options, const NodeSize& size) {
  // Defaults that follow from other things.
  const std::map<std::string, std::string> settled = {
      {"advertise", options.advertise},
      {"advertise-peer", options.advertise_peer},
      {"advertise-resp", options.advertise_resp},
      {"audit-dir", options.data_dir + "/audit"},
      {"cache-bytes", SizeText(size.cache_bytes)},
      {"cores", std::to_string(size.cores)},
      {"grpc-threads", std::to_string(size.grpc_threads)},
      {"memory-limit-bytes", SizeText(size.memory_limit_bytes)},
      {"workers", std::to_string(size.workers)},
      {"tls",
       std::string(kTlsModeNames.at(static_cast<size_t>(options.tls.value_or(TlsMode::kOff))))}};
  const bool is_cache_lowered = size.cache_bytes < options.cache_bytes.value_or(0);
  std::vector<KvdSetting> settings;
  for (const OptionSpec& spec : OptionSpecs()) {
    KvdSetting& setting = settings.emplace_back(KvdSetting{.name = spec.name});
    const auto given = options.typed.find(spec.name);
    const bool is_given = given != options.typed.end();
    if (spec.value.empty()) {
      setting.value = is_given && !given->second.values.empty() ? "true" : "false";
    } else if (is_given && !(is_cache_lowered && setting.name == "cache-bytes")) {
      setting.value = fmt::format("{}", fmt::join(given->second.values, ","));
    } else {
      setting.value = settled.contains(spec.name) ? settled.at(spec.name) : spec.standard;
    }
    setting.source = is_given ? given->second.where : "";
  }
  return settings;
}

std::vector<KvdOptionInfo> KvdOptionTable() {
  std::vector<KvdOptionInfo> table;
  for (const OptionSpec& spec : OptionSpecs()) {
    table.push_back({spec.name, spec.value, spec.standard, spec.help});
  }
  table.push_back({"config", "FILE", "", "Read options from a TOML file."});
  table.push_back(
      {"check-ready", "", "",
       "Check the local node at --http. Exit with 0 if it is ready, or print why not."});
  table.push_back({"print-config", "", "", "Print a sample configuration file and exit."});
  table.push_back({"version", "", "", "Print the version and exit."});
  table.push_back({"help", "", "", "Print this help and exit."});
  return table;
}

std::string KvdHelp() {
  std::string text =
      "kvd, a node of a Quorate cluster\n\n"
      "usage: kvd --data-dir DIR [options]\n\n"
      "To create a cluster, start each node with the others' peer addresses in --join, then run\n"
      "`kvctl init` once.\n\n"
      "Options can be set on the command line, in the environment (--data-dir DIR is\n"
      "KVD_DATA_DIR, a switch is true or false, lists use commas) or in a file; the command line\n"
      "overrides the environment, which overrides the file.\n\n";
  for (const KvdOptionInfo& option : KvdOptionTable()) {
    const std::string standard =
        option.standard.empty() ? "" : fmt::format(" Default: {}.", option.standard);
    text += fmt::format("  {:<28} {}\n", fmt::format("--{} {}", option.name, option.value),
                        option.help + standard);
  }
  return text;
}

std::string KvdSampleConfig() {
  std::string text =
      "# Configuration of kvd, in TOML; `kvd --print-config` prints this sample. Keys are kvd's\n"
      "# flags without the dashes. A command-line flag or an environment variable\n"
      "# (KVD_DATA_DIR for data-dir) overrides the key here.\n";
  for (const OptionSpec& spec : OptionSpecs()) {
    text += fmt::format("\n# {}\n", spec.help);
    if (!spec.standard.empty()) {
      text += fmt::format("# Default: {}.\n", spec.standard);
    }
    if (spec.value.empty()) {
      text += fmt::format("#{} = true\n", spec.name);
    } else if (spec.repeatable || spec.name == "join") {
      text +=
          fmt::format("#{} = [\"{}\"]\n", spec.name, spec.repeatable ? spec.value : "HOST:PORT");
    } else {
      text += fmt::format("#{} = \"{}\"\n", spec.name, spec.value);
    }
  }
  return text;
}

}  // namespace quorate
