#include "tools/kvctl/console/console_settings.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "client/src/admin/policy_knobs.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "quorate/explain.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_flags.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/console/console_server.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

// Returns the value as a user would type it.
std::string TypedValueOf(const KeyspaceSetting& setting, uint64_t value) {
  using enum KeyspaceSetting::Syntax;
  const std::string time = TtlText(std::chrono::milliseconds(value));
  switch (setting.syntax) {
    case kChoice:
      return setting.Choices().at(value - 1);
    case kQuorum:
      return std::string(NameOf(static_cast<client::QuorumSize>(value)));
    case kSwitch:
      return value == 0 ? "off" : "on";
    case kStaleness:
      return value == 0 ? "" : time;
    case kTtl:
      return time;
    case kRetention:
      return value == 0 ? "off" : time;
    default:
      return value == 0 ? "never" : SizeText(value);
  }
}

// Returns none if the value is typed freely.
std::vector<std::string> ChoicesOf(const KeyspaceSetting& setting, uint32_t replicas,
                                   bool by_region) {
  if (setting.syntax == KeyspaceSetting::Syntax::kSwitch) {
    return {"off", "on"};
  }
  if (setting.syntax != KeyspaceSetting::Syntax::kQuorum) {
    return setting.Choices();
  }
  if (by_region) {
    return {"local", "each"};
  }
  std::vector<std::string> sizes = {"quorum", "all"};
  for (uint32_t owners = 1; owners <= replicas; ++owners) {
    sizes.push_back(fmt::to_string(owners));
  }
  return sizes;
}

absl::StatusOr<client::PolicyKnobs> KnobsOfForm(const Json& settings) {
  PolicyFlags flags;
  for (const auto& [name, value] : settings.items()) {
    const auto setting = std::ranges::find(KeyspaceSettings(), name, &KeyspaceSetting::name);
    const std::string text = value;
    if (setting == KeyspaceSettings().end() || !setting->can_be_altered()) {
      return absl::InvalidArgumentError(fmt::format("the console cannot change {}", name));
    }
    const std::vector<std::string> choices =
        ChoicesOf(*setting, kReplicasMax, /*by_region=*/text == "local" || text == "each");
    if (!choices.empty() && !std::ranges::contains(choices, text)) {
      return absl::InvalidArgumentError(fmt::format("{} cannot be '{}'", name, text));
    }
    PolicyFlag& flag = flags[setting->flag];
    if (setting->syntax == KeyspaceSetting::Syntax::kSwitch) {
      flag.on = text == "on";
    } else if (setting->syntax == KeyspaceSetting::Syntax::kSize) {
      const uint64_t size = ParseSize(text).value_or(0);
      if (size == 0) {
        return absl::InvalidArgumentError(fmt::format("{}: a size such as 1MiB", setting->flag));
      }
      flag.number = static_cast<uint32_t>(std::min<uint64_t>(size, UINT32_MAX));
    } else {
      flag.text = text;
    }
  }
  return KnobsOf(flags);
}

}  // namespace

Json SettingsForm(const client::Policy& present) {
  kv::v1::KeyspacePolicy policy;
  client::ToWire(present, &policy);
  Json form = Json::array();
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (setting.can_be_altered() && setting.AppliesTo(policy)) {
      form.push_back(
          {{"name", setting.name},
           {"flag", setting.flag.substr(0, setting.flag.find(','))},
           {"help", setting.help},
           {"value", TypedValueOf(setting, setting.GetOrDefault(policy))},
           {"choices", ChoicesOf(setting, policy.replicas(), HasRegionalQuorums(policy))}});
    }
  }
  return form;
}

Json AnswerAlter(Context& context, const Json& request) {
  client::Client* const client = context.client();
  const std::string name = request.at("keyspace");
  const auto knobs = KnobsOfForm(request.at("settings"));
  if (!knobs.ok()) {
    return ErrorJson("usage", std::string(knobs.status().message()));
  }
  const auto state = client->GetClusterState(context.admin_options());
  const client::KeyspaceInfo* const keyspace = FindKeyspace(state.state, name);
  if (!state.ok() || keyspace == nullptr) {
    return state.ok() ? ErrorJson(NoKeyspace(name)) : ErrorJson(state);
  }
  const client::Policy& present = client::TargetPolicy(*keyspace);
  const client::Policy to = client::Altered(present, *knobs);
  // Not the policy's epoch, which also changes when tombstones are purged.
  const std::string from =
      KeyspaceJson({.id = keyspace->id, .name = name, .policy = present, .partitions = {}}).dump();
  if (request.value("from", from) != from) {
    return ErrorJson("refused", "the settings have changed since the preview; nothing was done");
  }
  const auto altered =
      client->AlterKeyspace(name, to, keyspace->policy_epoch,
                            context.admin_options(/*dry_run=*/!request.contains("from")));
  if (!altered.ok()) {
    return ErrorJson(altered);
  }
  const client::ChangeExplanation change = client::ExplainChange(present, to);
  return {{"changed", altered.changed},
          {"gained", change.gained},
          {"lost", change.lost},
          {"pacelc", client::Explain(to).pacelc},
          {"from", from}};
}

}  // namespace quorate::kvctl
