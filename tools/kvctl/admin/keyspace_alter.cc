// `kvctl keyspace alter`.
#include <algorithm>
#include <map>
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
#include "quorate/explain.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_flags.h"
#include "tools/kvctl/admin/region_flags.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/admin/repartition.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct AlterFlags {
  std::string name;
  PolicyFlags policy;
  kv::v1::RegionChange regions;
  bool dry_run = false;
  bool wait = false;
  bool cancel = false;
  bool yes = false;
};

constexpr std::string_view kReplacedChange = "another keyspace alter replaced this change";
constexpr char kAcceptedChange[] = "the change was accepted, and kvctl tasks shows how far it is";

std::string WaitingText(const client::KeyspaceInfo& keyspace) {
  return fmt::format(
      "{}{}",
      keyspace.change->catching_up ? "replicas are catching up" : "nodes are confirming the change",
      keyspace.change->waits_for.empty()
          ? ""
          : fmt::format("; waits for node {}", fmt::join(keyspace.change->waits_for, ", ")));
}

enum class Effect : uint8_t { kNone, kPlanned, kApplied };

Effect EffectOf(const AlterFlags& flags, bool differs) {
  return !differs ? Effect::kNone : flags.dry_run ? Effect::kPlanned : Effect::kApplied;
}

void PrintChange(Context& context, const client::KeyspaceInfo& keyspace,
                 const client::ChangeExplanation& explained, Effect effect, size_t to_resize = 0) {
  Table table({"keyspace", "change", "what"});
  for (const std::string& text : explained.gained) {
    table.Add({keyspace.name, "gained", text});
  }
  for (const std::string& text : explained.lost) {
    table.Add({keyspace.name, "lost", text});
  }
  Json json = {{"name", keyspace.name},
               {"changed", effect == Effect::kApplied},
               {"gained", explained.gained},
               {"lost", explained.lost},
               {"through", !keyspace.change && to_resize == 0}};
  if (keyspace.change) {
    json["catching_up"] = keyspace.change->catching_up;
    json["waits_for"] = keyspace.change->waits_for;
  }
  AddRegionOutlooks(context, keyspace.name, client::TargetPolicy(keyspace), &table, &json);
  const char* const complete = context.is_for_people() ? "complete" : "through";
  table.Add({keyspace.name, "state",
             effect == Effect::kPlanned && context.is_for_people() ? "unchanged (dry run)"
             : keyspace.change                                     ? WaitingText(keyspace)
             : to_resize > 0 ? Counted(to_resize, "partition") + " left to change"
                             : complete});
  context.Print(table, json);
}

// Returns how many partitions have other numbers of replicas than the policy says, or are moving.
size_t PartitionsToResize(const client::KeyspaceInfo& keyspace, const client::ClusterState& state) {
  std::map<uint64_t, std::string> region_of = RegionsOfNodes(state);
  const auto matches = [&](const auto& replicas, const std::vector<client::RegionCount>& regions) {
    std::map<std::string, int64_t> missing;
    for (const client::RegionCount& region : regions) {
      missing[region.name] = region.replicas;
    }
    for (const client::ReplicaRef& replica : replicas) {
      --missing[region_of[replica.node_id]];
    }
    return std::ranges::all_of(missing, [](const auto& each) { return each.second == 0; });
  };
  const client::Policy& policy = keyspace.policy;
  return static_cast<size_t>(std::ranges::count_if(keyspace.partitions, [&](const auto& each) {
    return each.replicas.size() != policy.replicas ||
           (!each.coming.empty() && each.coming.size() != each.replicas.size()) ||
           (!policy.regions.empty() && !matches(each.replicas, policy.regions)) ||
           !matches(each.read_replicas, policy.read_replicas);
  }));
}

// Only the meta leader knows whether read replicas have their data.
bool MayFillReadReplicas(Context& context, client::Client* client,
                         const client::KeyspaceInfo& keyspace) {
  if (keyspace.policy.read_replicas.empty()) {
    return false;
  }
  const auto listed = client->ListTasks(context.admin_options());
  return listed.ok() ? std::ranges::any_of(listed.tasks,
                                           [&](const client::ClusterTask& task) {
                                             return task.keyspace == keyspace.name &&
                                                    task.unit == "partitions";
                                           })
                     : IsTransient(listed.reason);
}

// Polls until each partition has the new counts, and updates `keyspace` and `state`.
absl::Status AwaitResize(Context& context, client::Client* client, client::KeyspaceInfo* keyspace,
                         client::ClusterState* state) {
  const auto known = [&] {
    const size_t left = PartitionsToResize(*keyspace, *state);
    if (left == 0 && !MayFillReadReplicas(context, client, *keyspace)) {
      return WaitState::Ended();
    }
    return WaitState::Pending([&context, client, keyspace, left] {
      return fmt::format(
          "{}: {}{}", keyspace->name,
          left == 0 ? "its read replicas are being filled" : Counted(left, "partition") + " left",
          BlockerOf(context, client, [keyspace](const client::ClusterTask& task) {
            return task.stuck && task.keyspace == keyspace->name;
          }));
    });
  };
  return WaitUntilEnded(context, known(), [&] {
    auto read = client->GetClusterState(context.admin_options());
    if (!read.ok()) {
      return WaitState::Unseen(read);
    }
    *state = std::move(read.state);
    const client::KeyspaceInfo* const now = FindKeyspace(*state, keyspace->name);
    if (now == nullptr) {
      return WaitState::Ended(NoKeyspaceError(context, keyspace->name));
    }
    if (now->policy_epoch >= keyspace->policy_epoch) {
      const client::Policy& wanted = keyspace->policy;
      if (now->policy.replicas != wanted.replicas || now->policy.regions != wanted.regions ||
          now->policy.read_replicas != wanted.read_replicas) {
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
    // The policy that the keyspace has, or is changing to, is never invalid.
    if (polled.changed || polled.reason == client::Reason::kInvalidArgument) {
      return WaitState::Ended(CommandError(kExitRefused, "CANCELLED", kReplacedChange));
    }
    if (!polled.ok()) {
      return WaitState::Unseen(polled);
    }
    *keyspace = std::move(polled.keyspace);
    return known();
  });
}

absl::Status RunKeyspaceResize(Context& context, client::Client* client, const AlterFlags& flags,
                               const Repartition& copy) {
  auto read = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(read));
  kv::v1::ResizeKeyspaceRequest request;
  request.set_name(flags.name);
  request.set_replicas(copy.request.replicas());
  if (copy.request.has_regions()) {
    *request.mutable_regions() = copy.request.regions();
  }
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  if (!result.ok()) {
    return ReasonOf(result.status) == kv::v1::REASON_NEEDS_RAFT
               ? RunRepartition(context, client, copy)
               : context.Check(result);
  }
  client::KeyspaceInfo keyspace = client::KeyspaceOf(result.response.keyspace());
  const client::Policy from = client::PolicyOf(result.response.policy_before());
  if (flags.wait && !flags.dry_run) {
    context.NoteApplied(kAcceptedChange);
    RETURN_IF_ERROR(AwaitResize(context, client, &keyspace, &read.state));
  }
  PrintChange(context, keyspace, client::ExplainChange(from, keyspace.policy),
              EffectOf(flags, from != keyspace.policy), PartitionsToResize(keyspace, read.state));
  return absl::OkStatus();
}

int64_t SettingsGiven(const AlterFlags& flags) {
  return std::ranges::count_if(flags.policy, [](const auto& flag) {
    return flag.second.text || flag.second.number != 0 || flag.second.on;
  });
}

// Returns whether the flags switch between local or each quorums and the others, which takes a
// copy.
absl::StatusOr<bool> SwitchesQuorums(Context& context, client::Client* client,
                                     const std::string& name, const client::PolicyKnobs& knobs) {
  if (!knobs.read_quorum && !knobs.write_quorum) {
    return false;
  }
  const auto read = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(read));
  const client::KeyspaceInfo* const keyspace = FindKeyspace(read.state, name);
  return keyspace != nullptr &&
         client::HasRegionalQuorums(keyspace->policy) !=
             client::HasRegionalQuorums(client::Altered(keyspace->policy, knobs));
}

// Changes partitions, replication, replicas or regions, or cancels such a change.
absl::Status RunKeyspaceReshape(Context& context, client::Client* client, const AlterFlags& flags,
                                const client::PolicyKnobs& knobs, bool switches_quorums) {
  Repartition copy{.dry_run = flags.dry_run, .wait = flags.wait};
  copy.request.set_name(flags.name);
  copy.request.set_partitions(knobs.partitions.value_or(0));
  copy.request.set_replicas(knobs.replicas.value_or(0));
  copy.request.set_replication(
      static_cast<kv::v1::Replication>(knobs.replication.value_or(client::Replication{})));
  copy.request.set_accept_loss_of_raft(flags.yes);
  copy.request.set_cancel(flags.cancel);
  if (HasRegionFlags(flags.regions)) {
    *copy.request.mutable_regions() = flags.regions;
  }
  int need_copy = (knobs.partitions ? 1 : 0) + (knobs.replication ? 1 : 0);
  if (switches_quorums) {
    copy.request.set_read_quorum(
        static_cast<kv::v1::QuorumSize>(knobs.read_quorum.value_or(client::QuorumSize{})));
    copy.request.set_write_quorum(
        static_cast<kv::v1::QuorumSize>(knobs.write_quorum.value_or(client::QuorumSize{})));
    need_copy += (knobs.read_quorum ? 1 : 0) + (knobs.write_quorum ? 1 : 0);
  }
  if (flags.cancel ? SettingsGiven(flags) != 0 || HasRegionFlags(flags.regions)
                   : SettingsGiven(flags) != need_copy + (knobs.replicas ? 1 : 0)) {
    return UsageError(
        flags.cancel
            ? "--cancel takes no settings"
            : "--partitions, --replication and --replicas are changed alone, as are regions "
              "and a switch to or from local quorums: use another command for the rest");
  }
  return need_copy == 0 && !flags.cancel ? RunKeyspaceResize(context, client, flags, copy)
                                         : RunRepartition(context, client, copy);
}

absl::Status RunKeyspaceAlter(Context& context, client::Client* client, const AlterFlags& flags) {
  ASSIGN_OR_RETURN(const auto knobs, AsUsage(KnobsOf(flags.policy)));
  ASSIGN_OR_RETURN(const bool switches_quorums,
                   SwitchesQuorums(context, client, flags.name, knobs));
  if (flags.cancel || knobs.partitions || knobs.replication || knobs.replicas || switches_quorums ||
      HasRegionFlags(flags.regions)) {
    return RunKeyspaceReshape(context, client, flags, knobs, switches_quorums);
  }
  if (flags.wait && !flags.dry_run && SettingsGiven(flags) == 0) {
    RETURN_IF_ERROR(AwaitAnyCopy(context, client, flags.name));
  }
  client::AdminOptions options = context.admin_options();
  if (AsksForLinearizable(context, flags.policy)) {
    options.dry_run = true;
    const auto planned = client->AlterKnobs(flags.name, knobs, options);
    RETURN_IF_ERROR(context.Check(planned));
    RETURN_IF_ERROR(CheckLinearizable(client::TargetPolicy(planned.keyspace)));
  }
  options.dry_run = flags.dry_run;
  auto result = client->AlterKnobs(flags.name, knobs, options);
  RETURN_IF_ERROR(context.Check(result));
  const client::Policy from = result.from;
  const client::Policy to = client::TargetPolicy(result.keyspace);
  if (flags.wait && !flags.dry_run) {
    if (SettingsGiven(flags) > 0) {
      context.NoteApplied(kAcceptedChange);
    }
    RETURN_IF_ERROR(AwaitPolicy(context, client, &result.keyspace));
  }
  PrintChange(context, result.keyspace, client::ExplainChange(from, to),
              EffectOf(flags, result.changed));
  return absl::OkStatus();
}

}  // namespace

void AddKeyspaceAlterCommand(Command& keyspace) {
  auto& flags = keyspace.NewFlags<AlterFlags>();
  Command& alter =
      keyspace.Add("alter", "Change a keyspace's policy online", RunKeyspaceAlter, flags);
  alter.Argument("NAME", &flags.name).CompleteAs("KEYSPACE");
  AddPolicyFlags(alter, flags.policy, /*creates=*/false);
  AddRegionFlags(alter, &flags.regions);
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
      {"kvctl keyspace alter users --home us", "move its leaders to another of its regions"},
      {"kvctl keyspace alter carts --on-partition sloppy --no-atomic",
       "accept writes on any live node"},
      {"kvctl keyspace alter sessions --ttl never", "later writes never expire; earlier ones do"}};
}

}  // namespace quorate::kvctl
