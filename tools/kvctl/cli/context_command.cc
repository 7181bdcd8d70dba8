#include <algorithm>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "common/address.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/config_file.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

struct ContextFlags {
  std::string name;
  std::vector<std::string> settings;  // "timeout=10s"; an empty value takes the setting away
};

// A missing file has no contexts. Other failures are usage errors.
absl::StatusOr<Config> LoadConfig(const Context& context) {
  const std::string& path = context.options().config_file;
  if (path.empty()) {
    return UsageError("cannot find the file of contexts: pass --config, or set HOME");
  }
  auto read = ReadConfig(path);
  return absl::IsNotFound(read.status()) ? Config() : AsUsage(std::move(read));
}

absl::Status NoContextError(Context& context, const std::string& name) {
  return CommandError(
      kExitNotFound, "context-not-found",
      fmt::format("there is no context '{}' in {}", name, context.options().config_file));
}

std::string ValueOf(const Settings& settings, const std::string& name) {
  const auto found = settings.find(name);
  return found == settings.end() ? "" : found->second;
}

Json ContextJson(const Config& config, const std::string& name, const Settings& settings) {
  Json json = {{"name", name}, {"current", name == config.current}};
  for (const SettingInfo& setting : SettingTable()) {
    const std::string value = ValueOf(settings, setting.name);
    if (setting.name == "endpoints") {
      json["endpoints"] = SplitList(value);
    } else {
      json[setting.name] = value.empty() ? Json() : Json(value);
    }
  }
  return json;
}

// The settings that a table shows: files and the region only where a context names them.
std::vector<std::string> ShownSettings(const Config& config) {
  std::vector<std::string> names;
  for (const SettingInfo& setting : SettingTable()) {
    const auto has_it = [&](const auto& context) { return context.second.contains(setting.name); };
    const bool is_rare = setting.is_file() || setting.name == "region";
    if (!is_rare || std::any_of(config.contexts.begin(), config.contexts.end(), has_it)) {
      names.push_back(setting.name);
    }
  }
  return names;
}

Table ContextTable(const Config& config) {
  std::vector<std::string> columns = ShownSettings(config);
  columns.insert(columns.begin(), {"current", "context"});
  return Table(columns);
}

void AddRow(const Config& config, const std::string& name, const Settings& settings, Table* table) {
  std::vector<std::string> row = {name == config.current ? "*" : "", name};
  for (const std::string& setting : ShownSettings(config)) {
    row.push_back(ValueOf(settings, setting));
  }
  table->Add(std::move(row));
}

// A context is used from any directory, so paths become absolute.
std::string ValueToKeep(const std::string& name, const std::string& typed) {
  const bool is_file = std::any_of(
      SettingTable().begin(), SettingTable().end(),
      [&](const SettingInfo& setting) { return setting.name == name && setting.is_file(); });
  std::error_code error;
  return is_file && !typed.empty() && typed != kNoAuthority
             ? std::filesystem::absolute(typed, error).string()
             : typed;
}

// Writes the file; prints the context `name` as it is now.
absl::Status SaveConfig(Context& context, const Config& config, const std::string& name) {
  const absl::Status status = WriteConfig(config, context.options().config_file);
  if (!status.ok()) {
    return CommandError(kExitRefused, "refused", std::string(status.message()));
  }
  const auto found = config.contexts.find(name);
  Table table = ContextTable(config);
  if (found == config.contexts.end()) {
    context.PrintRow({"context", "removed"}, {{"name", name, "context"}, {"removed", true}});
    return absl::OkStatus();
  }
  AddRow(config, name, found->second, &table);
  context.Print(table, ContextJson(config, name, found->second));
  return absl::OkStatus();
}

absl::Status RunContextList(Context& context) {
  ASSIGN_OR_RETURN(const Config config, LoadConfig(context));
  Table table = ContextTable(config);
  Json contexts = Json::array();
  for (const auto& [name, settings] : config.contexts) {
    AddRow(config, name, settings, &table);
    contexts.push_back(ContextJson(config, name, settings));
  }
  context.Print(table,
                {{"file", context.options().config_file},
                 {"current", config.current.empty() ? Json() : Json(config.current)},
                 {"contexts", std::move(contexts)}},
                "contexts");
  return absl::OkStatus();
}

absl::Status RunContextUse(Context& context, const ContextFlags& flags) {
  ASSIGN_OR_RETURN(Config config, LoadConfig(context));
  if (!config.contexts.contains(flags.name)) {
    return NoContextError(context, flags.name);
  }
  config.current = flags.name;
  return SaveConfig(context, config, flags.name);
}

absl::Status RunContextShow(Context& context) {
  const GlobalOptions& options = context.options();
  RowList rows({"setting", "value", "from"});
  for (const SettingOrigin& origin : options.origins) {
    const std::string from = origin.from == "context" ? "context " + options.context : origin.from;
    rows.Add(
        {{"setting", origin.name}, {"value", origin.value}, {"from", origin.from, "from", from}});
  }
  context.Print(rows.table(),
                {{"context", options.context.empty() ? Json() : Json(options.context)},
                 {"file", options.config_file},
                 {"settings", rows.json()}},
                "settings");
  return absl::OkStatus();
}

absl::Status RunContextSet(Context& context, const ContextFlags& flags) {
  ASSIGN_OR_RETURN(Config config, LoadConfig(context));
  if (!IsContextName(flags.name)) {
    return UsageError(fmt::format("'{}' is not a name: 1 to 64 of a-z A-Z 0-9 - _ .", flags.name));
  }
  Settings& settings = config.contexts[flags.name];
  for (const std::string& pair : flags.settings) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) {
      return UsageError(fmt::format("'{}' is not SETTING=VALUE, such as timeout=10s", pair));
    }
    const std::string name = pair.substr(0, equals);
    const std::string value = ValueToKeep(name, pair.substr(equals + 1));
    GlobalOptions scratch;
    if (value.empty() && settings.erase(name) > 0) {
      continue;
    }
    if (const auto status = ApplySetting(name, value, &scratch); !status.ok()) {
      return UsageError(fmt::format("{}: {}", name, std::string(status.message())));
    }
    settings[name] = value;
  }
  for (const SettingOrigin& origin : context.options().origins) {
    if (origin.from == "flag" && origin.name != "output") {
      context.Warn(fmt::format("--{0} is not saved; write {0}=VALUE to save it", origin.name));
    }
  }
  return SaveConfig(context, config, flags.name);
}

absl::Status RunContextRemove(Context& context, const ContextFlags& flags) {
  ASSIGN_OR_RETURN(Config config, LoadConfig(context));
  if (config.contexts.erase(flags.name) == 0) {
    return NoContextError(context, flags.name);
  }
  if (config.current == flags.name) {
    config.current.clear();
  }
  return SaveConfig(context, config, flags.name);
}

}  // namespace

void AddContextCommand(Command& root) {
  auto& flags = root.NewFlags<ContextFlags>();
  Command& context = root.Add("context", "Manage named sets of connection settings");
  Command& list = context.Add("list", "List all contexts", RunContextList);
  list.examples = {{"kvctl context list", "a star marks the current one"}};

  Command& use = context.Add("use", "Switch the current context", RunContextUse, flags);
  use.Argument("NAME", &flags.name, "an existing context").CompleteAs("CONTEXT");
  use.examples = {{"kvctl context use prod", "send later commands to prod"}};

  Command& show =
      context.Add("show", "Show the effective settings and their sources", RunContextShow);
  show.examples = {{"kvctl context show", "show the settings in this shell"},
                   {"kvctl --context prod context show", "show them for prod"}};

  Command& set = context.Add("set", "Create or change a context", RunContextSet, flags);
  set.Argument("NAME", &flags.name, "1 to 64 of a-z A-Z 0-9 - _ .").CompleteAs("CONTEXT");
  // CLI11 2.4 allows no = in a name.
  set.Argument("SETTING", &flags.settings,
               "SETTING=VALUE for endpoints, timeout, output, keyspace, region, cacert, cert, "
               "key or token-file; an empty value removes the setting")
      .Values(1, 16);
  set.examples = {{"kvctl context set prod endpoints=10.0.0.1:7400,10.0.0.2:7400 timeout=10s",
                   "create or change the context prod"},
                  {"kvctl context set prod timeout=", "remove its timeout"}};

  Command& remove = context.Add("remove", "Remove a context", RunContextRemove, flags);
  remove.Argument("NAME", &flags.name, "an existing context").CompleteAs("CONTEXT");
  remove.examples = {{"kvctl context remove prod", "the cluster is not affected"}};
  list.offline = use.offline = set.offline = remove.offline = true;
}

}  // namespace quorate::kvctl
