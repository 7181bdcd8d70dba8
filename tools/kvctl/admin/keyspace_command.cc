#include <algorithm>
#include <cstdio>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include <vector>

#include "client/src/admin/policy_knobs.h"
#include "client/src/convert.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "quorate/explain.h"
#include "tools/kvctl/admin/keyspace_sizes.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_flags.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/repartition.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct KeyspaceFlags {
  std::string name;
  PolicyFlags policy;
  bool dry_run = false;
  bool wait = false;
  bool hidden = false;
  bool cancel = false;
  bool yes = false;
};

// Beside the longest name of a property.
constexpr size_t kValueWidth = 60;
constexpr std::string_view kReplacedChange = "another keyspace alter replaced this change";
constexpr char kAcceptedChange[] = "the change was accepted, and kvctl tasks shows how far it is";

std::string StateNameOf(const kv::v1::Keyspace& keyspace) {
  return IsDropped(keyspace) && IsBeingErased(keyspace) ? "erasing"
                                                        : std::string(RulesOf(keyspace).state);
}

// The policy with what it means, one property a row.
void PrintDescription(Context& context, const client::KeyspaceInfo& keyspace, Json json) {
  json.update(GuaranteesJson(keyspace));
  Table table({"property", "value"});
  for (const auto& [name, value] : json.items()) {
    const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
    std::istringstream lines(context.brief() ? Wrapped(text, kValueWidth) : text + "\n");
    std::string property = name;
    for (std::string line; std::getline(lines, line);) {
      table.Add({std::exchange(property, ""), line});
    }
  }
  context.Print(table, json);
}

std::string WaitingText(const client::KeyspaceInfo& keyspace) {
  return fmt::format(
      "{}{}",
      keyspace.change->catching_up ? "replicas are catching up" : "nodes are confirming the change",
      keyspace.change->waits_for.empty()
          ? ""
          : fmt::format("; waits for node {}", fmt::join(keyspace.change->waits_for, ", ")));
}

void PrintChange(Context& context, const client::KeyspaceInfo& keyspace,
                 const client::ChangeExplanation& explained, bool changed, size_t to_resize = 0) {
  Table table({"keyspace", "change", "what"});
  for (const std::string& text : explained.gained) {
    table.Add({keyspace.name, "gained", text});
  }
  for (const std::string& text : explained.lost) {
    table.Add({keyspace.name, "lost", text});
  }
  const char* const complete = context.is_for_people() ? "complete" : "through";
  table.Add({keyspace.name, "state",
             keyspace.change ? WaitingText(keyspace)
             : to_resize > 0 ? Counted(to_resize, "partition") + " left to change"
                             : complete});
  Json json = {{"name", keyspace.name},
               {"changed", changed},
               {"gained", explained.gained},
               {"lost", explained.lost},
               {"through", !keyspace.change && to_resize == 0}};
  if (keyspace.change) {
    json["catching_up"] = keyspace.change->catching_up;
    json["waits_for"] = keyspace.change->waits_for;
  }
  context.Print(table, json);
}

// Nodes cannot tell this from the default read mode, so kvctl checks it. KVCTL_READ does not
// count: it is usually set for reads.
bool AsksForLinearizable(const Context& context, const KeyspaceFlags& flags) {
  return flags.policy.at("--read").text == "linearizable" &&
         context.options().typed_flags.contains("--read");
}

bool IsNonAtomicQuorum(const client::Policy& policy) {
  return policy.replication == client::Replication::kQuorum && !policy.atomic;
}

absl::Status RefuseLinearizable() {
  return CommandError(kExitRefused, ReasonName(client::Reason::kInvalidArgument),
                      "--read linearizable: a quorum keyspace is linearizable only with --atomic");
}

absl::Status RunKeyspaceCreate(Context& context, client::Client* client,
                               const KeyspaceFlags& flags) {
  ASSIGN_OR_RETURN(const auto knobs, AsUsage(KnobsOf(flags.policy)));
  const client::Policy policy = client::Altered({}, knobs);
  if (AsksForLinearizable(context, flags) && IsNonAtomicQuorum(policy)) {
    return RefuseLinearizable();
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

// Returns how many partitions have another number of replicas than the policy says, or are moving.
size_t PartitionsToResize(const client::KeyspaceInfo& keyspace) {
  return static_cast<size_t>(std::ranges::count_if(keyspace.partitions, [&](const auto& each) {
    return each.replicas.size() != keyspace.policy.replicas ||
           (!each.coming.empty() && each.coming.size() != each.replicas.size());
  }));
}

// Polls until each partition has the new count, and updates `keyspace`.
absl::Status AwaitResize(Context& context, client::Client* client, client::KeyspaceInfo* keyspace) {
  const auto known = [&] {
    return PartitionsToResize(*keyspace) == 0 ? WaitState::Ended() : WaitState::Pending([&] {
      return fmt::format("{}: {} left{}", keyspace->name,
                         Counted(PartitionsToResize(*keyspace), "partition"),
                         BlockerOf(context, client, [keyspace](const client::ClusterTask& task) {
                           return task.stuck && task.keyspace == keyspace->name;
                         }));
    });
  };
  return WaitUntilEnded(context, known(), [&] {
    const auto state = client->GetClusterState(context.admin_options());
    if (!state.ok()) {
      return WaitState::Unseen(state);
    }
    const client::KeyspaceInfo* const now = FindKeyspace(state.state, keyspace->name);
    if (now == nullptr) {
      return WaitState::Ended(NoKeyspaceError(context, keyspace->name));
    }
    if (now->policy_epoch >= keyspace->policy_epoch) {
      if (now->policy.replicas != keyspace->policy.replicas) {
        return WaitState::Ended(CommandError(kExitRefused, "CANCELLED", kReplacedChange));
      }
      *keyspace = *now;
    }
    return known();
  });
}

// Polls until all nodes have the new policy, and updates `keyspace`.
absl::Status AwaitPolicy(Context& context, client::Client* client, client::KeyspaceInfo* keyspace) {
  const client::Policy to = client::TargetPolicy(*keyspace);
  const auto known = [keyspace] {
    const auto what = [keyspace] { return keyspace->name + ": " + WaitingText(*keyspace); };
    return keyspace->change ? WaitState::Pending(what) : WaitState::Ended();
  };
  return WaitUntilEnded(context, known(), [&] {
    auto polled =
        client->AlterKeyspace(keyspace->name, to, 0, context.admin_options(/*dry_run=*/true));
    if (!polled.ok()) {
      return WaitState::Unseen(polled);
    }
    if (polled.changed) {
      return WaitState::Ended(CommandError(kExitRefused, "CANCELLED", kReplacedChange));
    }
    *keyspace = std::move(polled.keyspace);
    return known();
  });
}

absl::Status RunKeyspaceResize(Context& context, client::Client* client, const KeyspaceFlags& flags,
                               const Repartition& copy) {
  kv::v1::ResizeKeyspaceRequest request;
  request.set_name(flags.name);
  request.set_replicas(copy.request.replicas());
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  if (!result.ok()) {
    return ReasonOf(result.status) == kv::v1::REASON_NEEDS_RAFT
               ? RunRepartition(context, client, copy)
               : context.Check(result);
  }
  client::KeyspaceInfo keyspace = client::KeyspaceOf(result.response.keyspace());
  client::Policy from = keyspace.policy;
  from.replicas = result.response.replicas_before();
  if (flags.wait && !flags.dry_run) {
    context.NoteApplied(kAcceptedChange);
    RETURN_IF_ERROR(AwaitResize(context, client, &keyspace));
  }
  PrintChange(context, keyspace, client::ExplainChange(from, keyspace.policy),
              from != keyspace.policy && !flags.dry_run, PartitionsToResize(keyspace));
  return absl::OkStatus();
}

int64_t SettingsGiven(const KeyspaceFlags& flags) {
  return std::ranges::count_if(flags.policy, [](const auto& flag) {
    return flag.second.text || flag.second.number != 0 || flag.second.on;
  });
}

// Changes partitions, replication or replicas, or cancels such a change.
absl::Status RunKeyspaceReshape(Context& context, client::Client* client,
                                const KeyspaceFlags& flags, const client::PolicyKnobs& knobs) {
  Repartition copy{.dry_run = flags.dry_run, .wait = flags.wait};
  copy.request.set_name(flags.name);
  copy.request.set_partitions(knobs.partitions.value_or(0));
  copy.request.set_replicas(knobs.replicas.value_or(0));
  copy.request.set_replication(
      static_cast<kv::v1::Replication>(knobs.replication.value_or(client::Replication{})));
  copy.request.set_accept_loss_of_raft(flags.yes);
  copy.request.set_cancel(flags.cancel);
  const int own =
      (knobs.partitions ? 1 : 0) + (knobs.replicas ? 1 : 0) + (knobs.replication ? 1 : 0);
  if (SettingsGiven(flags) != (flags.cancel ? 0 : own)) {
    return UsageError(
        flags.cancel ? "--cancel takes no settings"
                     : "--partitions, --replication and --replicas are changed alone: use another "
                       "command for the rest");
  }
  return knobs.replicas && own == 1 ? RunKeyspaceResize(context, client, flags, copy)
                                    : RunRepartition(context, client, copy);
}

absl::Status RunKeyspaceAlter(Context& context, client::Client* client,
                              const KeyspaceFlags& flags) {
  ASSIGN_OR_RETURN(const auto knobs, AsUsage(KnobsOf(flags.policy)));
  if (flags.cancel || knobs.partitions || knobs.replication || knobs.replicas) {
    return RunKeyspaceReshape(context, client, flags, knobs);
  }
  if (flags.wait && !flags.dry_run && SettingsGiven(flags) == 0) {
    RETURN_IF_ERROR(AwaitAnyCopy(context, client, flags.name));
  }
  client::AdminOptions options = context.admin_options();
  if (AsksForLinearizable(context, flags)) {
    options.dry_run = true;
    const auto planned = client->AlterKnobs(flags.name, knobs, options);
    RETURN_IF_ERROR(context.Check(planned));
    if (IsNonAtomicQuorum(client::TargetPolicy(planned.keyspace))) {
      return RefuseLinearizable();
    }
  }
  options.dry_run = flags.dry_run;
  auto result = client->AlterKnobs(flags.name, knobs, options);
  const bool changed = result.changed && !flags.dry_run;
  RETURN_IF_ERROR(context.Check(result));
  const client::Policy from = result.from;
  const client::Policy to = client::TargetPolicy(result.keyspace);
  if (flags.wait && !flags.dry_run) {
    if (SettingsGiven(flags) > 0) {
      context.NoteApplied(kAcceptedChange);
    }
    RETURN_IF_ERROR(AwaitPolicy(context, client, &result.keyspace));
  }
  PrintChange(context, result.keyspace, client::ExplainChange(from, to), changed);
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
                                                 "answer, or run an earlier version",
                                                 missing));
}

void AddKeyspaceCreate(Command& keyspace, KeyspaceFlags& flags) {
  Command& create =
      keyspace.Add("create", "Create a keyspace, unless it exists with the same policy",
                   RunKeyspaceCreate, flags);
  create.Argument("NAME", &flags.name, "1..64 of a-z A-Z 0-9 - _ .");
  AddPolicyFlags(create, flags.policy, /*creates=*/true);
  create.Flag("--dry-run", &flags.dry_run, "only show what would be created");
  create.examples = {
      {"kvctl keyspace create orders --replication raft --replicas 3",
       "keep three copies of each partition, and print the guarantees"},
      {"kvctl keyspace create orders --partitions 64 --dry-run", "only print them"},
      {"kvctl keyspace create sessions --ttl 12h", "records expire 12 hours after their write"},
      {"kvctl keyspace create config --changes 24h", "watches can resume from up to a day ago"}};
}

}  // namespace

void AddKeyspaceCommand(Command& root) {
  auto& flags = root.NewFlags<KeyspaceFlags>();
  Command& keyspace = root.Add("keyspace", "Manage keyspaces and their policies");
  AddKeyspaceCreate(keyspace, flags);
  Command& alter =
      keyspace.Add("alter", "Change a keyspace's policy online", RunKeyspaceAlter, flags);
  alter.Argument("NAME", &flags.name).CompleteAs("KEYSPACE");
  AddPolicyFlags(alter, flags.policy, /*creates=*/false);
  alter.Flag("--cancel", &flags.cancel, "discard a copy into new partitions").NoEnvironment();
  alter.Flag("--yes", &flags.yes, "accept what is lost with --replication quorum");
  alter.Flag("--dry-run", &flags.dry_run, "only show what clients would gain and lose");
  alter.Flag("--wait", &flags.wait, "wait until the change is complete");
  alter.examples = {
      {"kvctl keyspace alter carts --write quorum --dry-run", "show the effect on clients"},
      {"kvctl keyspace alter carts --write quorum --wait",
       "wait until existing data meets the new policy"},
      {"kvctl keyspace alter orders --replicas 5 --wait", "add two copies of each partition"},
      {"kvctl keyspace alter orders --partitions 64 --wait",
       "copy it into more partitions, online"},
      {"kvctl keyspace alter carts --on-partition sloppy", "accept writes on any live node"},
      {"kvctl keyspace alter sessions --ttl never", "later writes never expire; earlier ones do"}};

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
