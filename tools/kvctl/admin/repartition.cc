#include "tools/kvctl/admin/repartition.h"

#include <algorithm>
#include <string>

#include "client/src/admin/policy_knobs.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "quorate/explain.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/admin/task_rows.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

constexpr int kStaleReadsMax = 20;

std::string CopyProgress(Context& context, client::Client* client, const std::string& name) {
  const auto listed = client->ListTasks(context.admin_options());
  const auto task = std::ranges::find_if(listed.tasks, [&name](const client::ClusterTask& each) {
    return each.kind == client::ClusterTaskKind::kCopy && each.keyspace == name;
  });
  if (task == listed.tasks.end()) {
    return fmt::format("copy {}: {}", name,
                       listed.ok() ? "it is ending" : std::string(listed.status.message()));
  }
  return fmt::format("{}{}{}", task->unit.empty() ? TaskName(*task) : TaskProgress(*task),
                     task->waits_for.empty() ? "" : "; ", Printable(task->waits_for));
}

auto StateOfKeyspace(Context& context, client::Client* client, const std::string& name) {
  kv::v1::GetClusterStateRequest request;
  request.set_named_only(true);
  request.add_keyspaces(name);
  return CallMetaLeader(client, request, context.admin_options());
}

// Polls until the copy in `keyspace` has ended, and updates it.
absl::Status AwaitCopy(Context& context, client::Client* client, kv::v1::Keyspace* keyspace) {
  const kv::v1::Keyspace begun = *keyspace;
  const auto known = [&] {
    const auto what = [&] { return CopyProgress(context, client, begun.name()); };
    return keyspace->has_copy() ? WaitState::Pending(what) : WaitState::Ended();
  };
  return WaitUntilEnded(context, known(), [&] {
    const auto state = StateOfKeyspace(context, client, begun.name());
    if (!state.ok()) {
      return WaitState::Unseen(state);
    }
    // No round is above the epoch of its state, so a lower epoch is that of a lagging node.
    if (state.response.epoch() < keyspace->copy().round()) {
      return known();
    }
    if (state.response.keyspaces().empty() ||
        state.response.keyspaces(0).keyspace_id() != begun.keyspace_id()) {
      return WaitState::Ended(NoKeyspaceError(context, begun.name()));
    }
    *keyspace = state.response.keyspaces(0);
    const bool goes_on =
        keyspace->copy().target_id() != 0 &&
        client::PolicyOf(keyspace->copy().to()) == client::PolicyOf(begun.copy().to());
    if (begun.copy().target_id() != 0 && keyspace->generation() == begun.generation() && !goes_on) {
      return WaitState::Ended(CommandError(kExitRefused, "CANCELLED", "the copy was cancelled"));
    }
    return known();
  });
}

void PrintCopy(Context& context, const Repartition& asked,
               const kv::v1::RepartitionKeyspaceResponse& response, bool is_complete) {
  const std::string& name = asked.request.name();
  const kv::v1::KeyspaceCopy& copy = response.keyspace().copy();
  const bool copies = copy.target_id() != 0 || copy.cut_over();
  client::ChangeExplanation explained;
  Table table({"keyspace", "change", "what"});
  if (copies) {
    explained = client::ExplainChange(client::PolicyOf(copy.from()), client::PolicyOf(copy.to()));
    const auto add = [&](const char* what, const auto& from, const auto& to) {
      if (from != to) {
        table.Add({name, what, fmt::format("{} to {}", from, to)});
      }
    };
    add("partitions", copy.from().partitions(), copy.to().partitions());
    add("replication", client::PrintedText(client::PolicyOf(copy.from()).replication),
        client::PrintedText(client::PolicyOf(copy.to()).replication));
    add("replicas", copy.from().replicas(), copy.to().replicas());
  }
  for (const std::string& text : explained.gained) {
    table.Add({name, "gained", text});
  }
  for (const std::string& text : explained.lost) {
    table.Add({name, "lost", text});
  }
  if (copies) {
    table.Add({name, "copy",
               fmt::format("{} and what is still in memory; at least {} on all disks together",
                           BytesText(response.bytes_to_copy()),
                           BytesText(response.disk_bytes_needed()))});
  }
  Json json = {{"name", name},
               {"changed", response.changed() && !asked.dry_run},
               {"gained", explained.gained},
               {"lost", explained.lost},
               {"through", is_complete},
               {"bytes_to_copy", response.bytes_to_copy()},
               {"disk_bytes_needed", response.disk_bytes_needed()}};
  AddRegionOutlooks(context, name, copies ? client::PolicyOf(copy.to()) : client::Policy(), &table,
                    &json);
  const char* const complete = context.is_for_people() ? "complete" : "through";
  table.Add({name, "state",
             asked.request.cancel() && !response.changed() ? "no copy is under way"
             : asked.dry_run                               ? "unchanged (dry run)"
             : asked.request.cancel()                      ? "cancelled"
             : is_complete ? complete
                           : "copying; kvctl tasks shows the progress"});
  context.Print(table, json);
}

}  // namespace

absl::Status AwaitAnyCopy(Context& context, client::Client* client, const std::string& name) {
  int stale_reads = 0;
  kv::v1::Keyspace keyspace;
  // The first look must reach the cluster, so that wrong endpoints are not waited for.
  const auto failed = [&](const client::Result& call) {
    return stale_reads == 0 ? WaitState::Ended(context.Check(call)) : WaitState::Unseen(call);
  };
  const auto look = [&] {
    const auto state = StateOfKeyspace(context, client, name);
    const auto& keyspaces = state.response.keyspaces();
    const auto found = std::ranges::find(keyspaces, name, &kv::v1::Keyspace::name);
    if (!state.ok() || found == keyspaces.end()) {
      return state.ok() ? WaitState::Ended() : failed(state);
    }
    // That node may lag. The meta leader answers an empty change with the newest state.
    kv::v1::AlterKeyspaceRequest request;
    request.set_name(name);
    request.set_policy_epoch(found->policy_epoch());
    *request.mutable_policy() = TargetPolicy(*found);
    const auto newest = CallMetaLeader(client, request, context.admin_options(/*dry_run=*/true));
    if (newest.ok()) {
      keyspace = newest.response.keyspace();
      return WaitState::Ended();
    }
    if (ReasonOf(newest.status) != kv::v1::REASON_STALE_EPOCH) {
      return failed(newest);
    }
    return ++stale_reads >= kStaleReadsMax
               ? WaitState::Ended(context.Check(newest))
               : WaitState::Pending(
                     [&name] { return name + ": the node that answers has an old cluster state"; });
  };
  RETURN_IF_ERROR(WaitUntilEnded(context, look(), look));
  return AwaitCopy(context, client, &keyspace);
}

absl::Status RunRepartition(Context& context, client::Client* client, const Repartition& asked) {
  const auto result = CallMetaLeader(client, asked.request, context.admin_options(asked.dry_run));
  if (DetailOf(result.status).value_or(kv::v1::ErrorDetail()).field() == "accept_loss_of_raft") {
    return UsageError(
        "--replication quorum needs --yes: conditions, counters, transactions, locks, sessions and "
        "watches end. --dry-run shows all that changes");
  }
  RETURN_IF_ERROR(context.Check(result));
  kv::v1::Keyspace keyspace = result.response.keyspace();
  if (asked.wait && !asked.dry_run) {
    context.NoteApplied("the change was accepted, and kvctl tasks shows how far it is");
    RETURN_IF_ERROR(AwaitCopy(context, client, &keyspace));
  }
  PrintCopy(context, asked, result.response, !keyspace.has_copy());
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
