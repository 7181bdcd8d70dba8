#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

struct MoveFlags {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t from = 0;  // nodes
  uint64_t to = 0;
  bool cancel = false;
  bool wait = false;
  bool dry_run = false;
};

// Waits until a state newer than `begun` shows no move, and updates it.
absl::Status AwaitMove(Context& context, client::Client* client, const MoveFlags& flags,
                       client::Partition* begun) {
  const uint64_t epoch = begun->epoch;
  const WaitState moving = WaitState::Pending([&] {
    return fmt::format("{}/{} is on its way to nodes {} (--cancel cancels the move){}",
                       flags.keyspace, flags.partition, NodesOf(begun->coming).dump(),
                       BlockerOf(context, client, [&flags](const client::ClusterTask& task) {
                         return task.keyspace == flags.keyspace &&
                                task.partition == flags.partition;
                       }));
  });
  return WaitUntilEnded(context, moving, [&] {
    const auto state = AskWholeState(context);
    if (!state.ok()) {
      return WaitState::Unseen(state);
    }
    const client::Partition* now = FindPartition(state.state, flags.keyspace, flags.partition);
    if (now == nullptr || now->group_id != begun->group_id) {
      return WaitState::Ended(
          CommandError(kExitNotFound, "KEYSPACE_NOT_FOUND", "the keyspace was dropped meanwhile"));
    }
    if (now->epoch >= begun->epoch) {
      *begun = *now;
    }
    return begun->epoch > epoch && begun->coming.empty() ? WaitState::Ended() : WaitState(moving);
  });
}

// Fails if --cancel would hit another move than the one that --from and --to name.
absl::Status CheckMoveToCancel(Context& context, client::Client* client, const MoveFlags& flags) {
  if (!flags.cancel || (flags.from == 0 && flags.to == 0)) {
    return absl::OkStatus();
  }
  const auto state = AskWholeState(context);
  RETURN_IF_ERROR(context.Check(state));
  const client::Partition* open = FindPartition(state.state, flags.keyspace, flags.partition);
  if (open == nullptr || open->coming.empty()) {
    return absl::OkStatus();
  }
  const bool leaves = Holds(open->replicas, flags.from) && !Holds(open->coming, flags.from);
  const bool arrives = Holds(open->coming, flags.to) && !Holds(open->replicas, flags.to);
  if ((flags.from == 0 || leaves) && (flags.to == 0 || arrives)) {
    return absl::OkStatus();
  }
  // A move that was cancelled runs backwards, and cancelling it again changes nothing.
  const auto trial = client->CancelMove(flags.keyspace, flags.partition,
                                        {.timeout = context.options().timeout, .dry_run = true});
  if (!trial.ok() || !trial.changed) {
    return context.Check(trial);
  }
  return CommandError(kExitRefused, "refused",
                      "the open move is between other nodes, so it was not cancelled; kvctl "
                      "partition describe shows it");
}

void PrintMove(Context& context, const MoveFlags& flags, const client::Partition& partition,
               bool changed) {
  std::string state = partition.coming.empty() ? "done" : "moving";
  if (flags.cancel) {
    state = partition.coming.empty() ? "none open" : "turning back";
  }
  if (flags.dry_run && changed) {
    state = "would " + std::string(flags.cancel ? "turn back" : "move");
  }
  const Json replicas = NodesOf(partition.replicas);
  const Json coming = NodesOf(partition.coming);
  context.PrintRow({"keyspace", "partition", "group", "replicas", "coming", "state"},
                   {{"keyspace", flags.keyspace},
                    {"partition", partition.partition},
                    {"group", partition.group_id},
                    {"epoch", partition.epoch},
                    {"replicas", replicas},
                    {"coming", coming},
                    {"state", state},
                    {"changed", changed && !flags.dry_run}});
}

// Tries the presumed leader first, then the other replicas.
client::TransferLeaderResult AskLeader(Context& context, client::Client* client,
                                       const client::ClusterState& state,
                                       const client::Partition& partition,
                                       const client::PartitionMove& to) {
  std::vector<uint64_t> order;
  if (const auto hint = state.leaders.find(partition.group_id); hint != state.leaders.end()) {
    order.push_back(hint->second);
  }
  for (const auto* list : {&partition.replicas, &partition.coming}) {
    for (const auto& replica : *list) {
      if (!std::ranges::contains(order, replica.node_id)) {
        order.push_back(replica.node_id);
      }
    }
  }
  client::TransferLeaderResult result;
  for (const uint64_t node_id : order) {
    for (const auto& node : state.nodes) {
      if (node.id == node_id) {
        result = client->TransferLeader(node.address, to, context.admin_options());
      }
    }
    if (result.outcome == client::Outcome::kUnknown) {
      context.NoteApplied("kvctl partition describe shows whether the leader has changed");
    }
    if (result.ok() || result.reason == client::Reason::kInvalidArgument) {
      break;
    }
  }
  return result;
}

absl::Status RunPartitionMove(Context& context, client::Client* client, const MoveFlags& flags) {
  if (!flags.cancel && (flags.from == 0 || flags.to == 0)) {
    return UsageError("--from and --to are required, except with --cancel");
  }
  RETURN_IF_ERROR(CheckMoveToCancel(context, client, flags));
  const client::AdminOptions options = context.admin_options(flags.dry_run);
  auto result = flags.cancel ? client->CancelMove(flags.keyspace, flags.partition, options)
                             : client->MovePartition({.keyspace = flags.keyspace,
                                                      .partition = flags.partition,
                                                      .from_node = flags.from,
                                                      .to_node = flags.to},
                                                     options);
  RETURN_IF_ERROR(context.Check(result));
  if (flags.wait && !flags.dry_run && !result.partition.coming.empty()) {
    context.NoteApplied(fmt::format("the {} was accepted, and kvctl tasks shows how far it is",
                                    flags.cancel ? "cancellation" : "move"));
    RETURN_IF_ERROR(AwaitMove(context, client, flags, &result.partition));
    if (!flags.cancel && !Holds(result.partition.replicas, flags.to)) {
      return CommandError(kExitRefused, "CANCELLED", "the move was cancelled meanwhile");
    }
  }
  PrintMove(context, flags, result.partition, result.changed);
  return absl::OkStatus();
}

absl::Status RunTransferLeader(Context& context, client::Client* client, const MoveFlags& flags) {
  const auto state = AskWholeState(context);
  RETURN_IF_ERROR(context.Check(state));
  const client::Partition* partition = FindPartition(state.state, flags.keyspace, flags.partition);
  if (partition == nullptr) {
    return CommandError(kExitNotFound, "KEYSPACE_NOT_FOUND",
                        fmt::format("there is no partition {} in a keyspace named {}",
                                    flags.partition, flags.keyspace));
  }
  const auto result =
      AskLeader(context, client, state.state, *partition,
                {.keyspace = flags.keyspace, .partition = flags.partition, .to_node = flags.to});
  RETURN_IF_ERROR(context.Check(result));
  context.PrintRow({"keyspace", "partition", "leader"},
                   {{"keyspace", flags.keyspace},
                    {"partition", flags.partition},
                    {"leader_node", result.leader_node, "leader"}});
  return absl::OkStatus();
}

}  // namespace

void AddPartitionMoveCommands(Command& partition) {
  auto& flags = partition.NewFlags<MoveFlags>();
  Command& move =
      partition.Add("move", "Move one replica to another node, online", RunPartitionMove, flags);
  move.Argument("KEYSPACE", &flags.keyspace);
  move.Argument("PARTITION", &flags.partition);
  move.Flag("--dry-run", &flags.dry_run, "only show what would be done");
  move.Flag("--from NODE", &flags.from, "the node that loses the replica");
  move.Flag("--to NODE", &flags.to, "the node that receives it");
  move.Flag("--cancel", &flags.cancel, "cancel the partition's unfinished move");
  move.Flag("--wait", &flags.wait, "wait until the move is complete");
  move.examples = {{"kvctl partition move orders 3 --from 1 --to 4 --wait",
                    "move it to node 4, and pin the partition"},
                   {"kvctl partition move orders 3 --cancel", "undo the unfinished move"}};

  Command& transfer =
      partition.Add("transfer-leader", "Make another replica the leader", RunTransferLeader, flags);
  transfer.Argument("KEYSPACE", &flags.keyspace);
  transfer.Argument("PARTITION", &flags.partition);
  transfer.Flag("--to NODE", &flags.to, "the new leader").required = true;
  transfer.examples = {
      {"kvctl partition transfer-leader orders 3 --to 2", "node 2 leads for about ten seconds"}};
}

}  // namespace quorate::kvctl
