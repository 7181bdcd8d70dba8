#include <algorithm>
#include <cstdio>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include <vector>

#include "client/src/admin/policy_knobs.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/keyspace_settings.h"
#include "tools/kvctl/admin/keyspace_sizes.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_flags.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/region_flags.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct KeyspaceFlags {
  std::string name;
  PolicyFlags policy;
  kv::v1::RegionChange regions;
  bool dry_run = false;
  bool hidden = false;
};

// Beside the longest name of a property.
constexpr size_t kValueWidth = 60;

std::string StateNameOf(const kv::v1::Keyspace& keyspace) {
  return IsDropped(keyspace) && IsBeingErased(keyspace) ? "erasing"
                                                        : std::string(RulesOf(keyspace).state);
}

// The policy with what it means, one property a row.
void PrintDescription(Context& context, const client::KeyspaceInfo& keyspace, Json json) {
  json.update(GuaranteesJson(keyspace));
  Table table({"property", "value"});
  const auto add = [&](std::string property, const std::string& text) {
    std::istringstream lines(context.brief() ? Wrapped(text, kValueWidth) : text + "\n");
    for (std::string line; std::getline(lines, line);) {
      table.Add({std::exchange(property, ""), line});
    }
  };
  for (const auto& [name, value] : json.items()) {
    add(name, value.is_string() ? value.get<std::string>() : value.dump());
  }
  for (const Json& outlook : AskRegionOutlooks(context, keyspace.policy)) {
    add("in " + outlook["region"].get<std::string>(), OutlookText(outlook));
    json["by_region"].push_back(outlook);
  }
  context.Print(table, json);
}

absl::Status RunKeyspaceCreate(Context& context, client::Client* client,
                               const KeyspaceFlags& flags) {
  ASSIGN_OR_RETURN(const auto knobs, AsUsage(KnobsOf(flags.policy)));
  kv::v1::KeyspacePolicy regions;
  RETURN_IF_ERROR(ApplyRegionFlags(flags.regions, 0, &regions));
  client::Policy policy = client::Altered(client::PolicyOf(regions), knobs);
  if (AsksForLinearizable(context, flags.policy)) {
    if (policy.replication == client::Replication::kQuorum) {
      policy.atomic = policy.atomic.value_or(true);  // the node refuses settings that rule it out
    }
    RETURN_IF_ERROR(CheckLinearizable(policy));
  }
  const auto result =
      client->CreateKeyspace(flags.name, policy, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(context.Check(result));
  Json json = KeyspaceJson(result.keyspace);
  json["created"] = result.created;
  if (flags.dry_run) {
    json["dry_run"] = true;
  }
  PrintDescription(context, result.keyspace, std::move(json));
  return absl::OkStatus();
}

absl::Status RunKeyspaceDescribe(Context& context, client::Client* client,
                                 const KeyspaceFlags& flags) {
  const auto state = client->GetClusterState(context.admin_options());
  const client::KeyspaceInfo* keyspace = FindKeyspace(state.state, flags.name);
  if (!state.ok() || keyspace == nullptr) {
    return state.ok() ? NoKeyspaceError(context, flags.name) : context.Check(state);
  }
  PrintDescription(context, *keyspace, KeyspaceJson(*keyspace));
  return absl::OkStatus();
}

absl::Status ListHiddenKeyspaces(Context& context, client::Client* client) {
  kv::v1::GetClusterStateRequest request;
  request.set_with_hidden(true);
  const auto state = CallMetaLeader(client, request, context.admin_options());
  RETURN_IF_ERROR(context.Check(state));
  RowList rows({"keyspace", "state", "kept for"});
  for (const kv::v1::Keyspace& keyspace : state.response.keyspaces()) {
    if (IsHidden(keyspace)) {
      rows.Add({{"name", keyspace.name(), "keyspace"},
                {"state", StateNameOf(keyspace)},
                {"keep_ms", keyspace.keep_ms(), "kept for",
                 IsKept(keyspace) ? DurationText(keyspace.keep_ms()) : "-"}});
    }
  }
  context.PrintRows(rows, "keyspaces");
  return absl::OkStatus();
}

absl::Status RunKeyspaceList(Context& context, client::Client* client, const KeyspaceFlags& flags) {
  if (flags.hidden) {
    return ListHiddenKeyspaces(context, client);
  }
  const auto state = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(state));
  Json keyspaces = Json::array();
  for (const auto& keyspace : state.state.keyspaces) {
    keyspaces.push_back(KeyspaceJson(keyspace));
  }
  context.Print(KeyspaceTable(state.state.keyspaces), {{"keyspaces", std::move(keyspaces)}},
                "keyspaces");
  return absl::OkStatus();
}

void AddCacheFields(Context& context, const client::ReplicaSize& sum, uint64_t budget,
                    std::vector<RowField>* fields) {
  if (budget == 0) {
    fields->insert(fields->end(), {TableOnly("budget", "-"), TableOnly("hit-rate", "-"),
                                   TableOnly("evictions", "-")});
    return;
  }
  RowField hit_rate{"hit_rate", nullptr, "hit-rate"};
  if (const uint64_t reads = sum.hits + sum.misses; reads != 0) {
    const double rate = static_cast<double>(sum.hits) / static_cast<double>(reads);
    hit_rate.value = rate;
    hit_rate.cell = fmt::format("{:.1f}%", 100 * rate);
  }
  fields->insert(fields->end(), {{"budget_bytes", budget, "budget", context.SizeCell(budget)},
                                 {"hits", sum.hits},
                                 {"misses", sum.misses},
                                 hit_rate,
                                 {"evictions", sum.evictions}});
}

// Returns how many partitions no node reported.
size_t PrintSizes(Context& context, const std::vector<KeyspaceSize>& keyspaces) {
  std::vector<std::string> columns = {"keyspace", "keys", "bytes", "exact"};
  if (std::ranges::any_of(keyspaces, [](const auto& each) { return each.budget_bytes != 0; })) {
    columns.insert(columns.end(), {"budget", "hit-rate", "evictions"});
  }
  RowList rows(std::move(columns));
  size_t all_missing = 0;
  for (auto [name, sum, missing, budget] : keyspaces) {
    sum.exact &= missing == 0;
    std::vector<RowField> fields = {{"name", name, "keyspace"},
                                    {"keys", sum.keys},
                                    {"bytes", sum.bytes, "bytes", context.SizeCell(sum.bytes)},
                                    {"exact", sum.exact},
                                    {"partitions_missing", missing}};
    AddCacheFields(context, sum, budget, &fields);
    rows.Add(fields);
    all_missing += missing;
  }
  context.PrintRows(rows, "keyspaces");
  return all_missing;
}

absl::Status RunKeyspaceStats(Context& context, const KeyspaceFlags& flags) {
  ASSIGN_OR_RETURN(const NodeStatuses answers, AskNodes(context));
  const KeyspaceSizes sizes = AskSizes(context, answers, flags.name);
  RETURN_IF_ERROR(context.Check(sizes));
  const size_t missing = PrintSizes(context, sizes.keyspaces);
  std::fflush(stdout);
  return missing == 0 ? absl::OkStatus()
                      : CommandError(kExitCannotServe, "cannot-serve",
                                     fmt::format("{} partitions are left out: their nodes do not "
                                                 "answer, or cannot read them",
                                                 missing));
}

void AddKeyspaceCreate(Command& keyspace, KeyspaceFlags& flags) {
  Command& create =
      keyspace.Add("create", "Create a keyspace, unless it exists with the same policy",
                   RunKeyspaceCreate, flags);
  create.Argument("NAME", &flags.name, "1..64 of a-z A-Z 0-9 - _ .");
  AddPolicyFlags(create, flags.policy, /*creates=*/true);
  AddRegionFlags(create, &flags.regions);
  create.Flag("--dry-run", &flags.dry_run, "only show what would be created");
  create.examples = {
      {"kvctl keyspace create orders --replication raft --replicas 3",
       "keep three copies of each partition, and print the guarantees"},
      {"kvctl keyspace create orders --partitions 64 --dry-run", "only print them"},
      {"kvctl keyspace create users --regions eu=2,us=2,ap=1", "survive the loss of any region"},
      {"kvctl keyspace create sessions --ttl 12h", "records expire 12 hours after their write"},
      {"kvctl keyspace create config --changes 24h", "watches can resume from up to a day ago"}};
}

}  // namespace

void AddKeyspaceCommand(Command& root) {
  auto& flags = root.NewFlags<KeyspaceFlags>();
  Command& keyspace = root.Add("keyspace", "Manage keyspaces and their policies");
  AddKeyspaceCreate(keyspace, flags);
  AddKeyspaceAlterCommand(keyspace);

  Command& describe = keyspace.Add("describe", "Show a keyspace's policy and guarantees",
                                   RunKeyspaceDescribe, flags);
  describe.Argument("NAME", &flags.name).CompleteAs("KEYSPACE");
  describe.examples = {
      {"kvctl keyspace describe orders", "includes its behaviour in a network partition"}};

  Command& list = keyspace.Add("list", "List all keyspaces", RunKeyspaceList, flags);
  list.Flag("--hidden", &flags.hidden, "list dropped ones, restores and copies instead")
      .NoEnvironment();
  list.examples = {{"kvctl keyspace list", "print one line per keyspace"}};

  Command& stats =
      keyspace.Add("stats", "Show key and byte counts; cheap at any size", RunKeyspaceStats, flags);
  stats.Argument("[NAME]", &flags.name, "default: all").CompleteAs("KEYSPACE");
  stats.examples = {{"kvctl keyspace stats", "large keyspaces are estimated"}};

  AddKeyspaceCloneCommand(keyspace);
  AddKeyspaceDropCommands(keyspace);
}

}  // namespace quorate::kvctl
