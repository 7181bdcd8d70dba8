// partition move, partition transfer-leader, node drain, node remove.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

using Json = nlohmann::ordered_json;

// Between two looks whether what was begun is through.
constexpr std::chrono::milliseconds kWaitInterval{300};

// What the meta leader says of the first such task, behind a semicolon; empty: nothing.
std::string HindranceOf(Context& context, client::Client* client,
                        const std::function<bool(const client::ClusterTask&)>& is_meant) {
  const auto listed = client->ListTasks(OptionsForEachNode(context));
  if (listed.reason == client::Reason::kCannotServe) {
    return "; " + std::string(listed.status.message());
  }
  const auto task = std::find_if(listed.tasks.begin(), listed.tasks.end(), is_meant);
  return task == listed.tasks.end() || task->waits_for.empty() ? ""
                                                               : "; " + Printable(task->waits_for);
}

// Until no move of the partition is open, going by a state at least as new as `begun`. False:
// reported, the exit code is in *code.
bool AwaitMove(Context& context, client::Client* client, const MoveFlags& flags,
               client::Partition* begun, int* code) {
  const uint64_t epoch = begun->epoch;
  WaitNotice notice(context, "partition move");
  while (begun->epoch <= epoch || !begun->coming.empty()) {
    notice.Tell([&] {
      return fmt::format("{}/{} is on its way to nodes {} (--cancel cancels the move){}",
                         flags.keyspace, flags.partition, NodesOf(begun->coming).dump(),
                         HindranceOf(context, client, [&flags](const client::ClusterTask& task) {
                           return task.keyspace == flags.keyspace &&
                                  task.partition == flags.partition;
                         }));
    });
    std::this_thread::sleep_for(kWaitInterval);
    const auto state = client->GetClusterState(context.admin_options());
    if (!state.ok()) {
      *code = context.Fail("partition move", state);
      return false;
    }
    const client::Partition* now = FindPartition(state.state, flags.keyspace, flags.partition);
    if (now == nullptr || now->group_id != begun->group_id) {
      *code = context.FailAs("partition move", kExitNotFound, "KEYSPACE_NOT_FOUND",
                             "the keyspace was dropped meanwhile");
      return false;
    }
    if (now->epoch >= begun->epoch) {
      *begun = *now;
    }
  }
  return true;
}

// Returns kExitDone unless --cancel would hit another move than the one that --from and --to name.
int CheckMoveToCancel(Context& context, client::Client* client, const MoveFlags& flags) {
  if (!flags.cancel || (flags.from == 0 && flags.to == 0)) {
    return kExitDone;
  }
  const auto state = client->GetClusterState(context.admin_options());
  if (!state.ok()) {
    return context.Fail("partition move", state);
  }
  const client::Partition* open = FindPartition(state.state, flags.keyspace, flags.partition);
  if (open == nullptr || open->coming.empty()) {
    return kExitDone;
  }
  const bool leaves = Holds(open->replicas, flags.from) && !Holds(open->coming, flags.from);
  const bool arrives = Holds(open->coming, flags.to) && !Holds(open->replicas, flags.to);
  if ((flags.from == 0 || leaves) && (flags.to == 0 || arrives)) {
    return kExitDone;
  }
  // A move that was cancelled runs backwards, and cancelling it again changes nothing.
  const auto trial = client->CancelMove(flags.keyspace, flags.partition,
                                        {.timeout = context.options().timeout, .dry_run = true});
  if (!trial.ok() || !trial.changed) {
    return trial.ok() ? kExitDone : context.Fail("partition move", trial);
  }
  return context.FailAs("partition move", kExitRefused, "refused",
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
  Table table({"keyspace", "partition", "group", "replicas", "coming", "state"});
  table.Add({flags.keyspace, fmt::to_string(partition.partition),
             fmt::to_string(partition.group_id), replicas.dump(), coming.dump(), state});
  context.Print(table, {{"keyspace", flags.keyspace},
                        {"partition", partition.partition},
                        {"group", partition.group_id},
                        {"epoch", partition.epoch},
                        {"replicas", replicas},
                        {"coming", coming},
                        {"state", state},
                        {"changed", changed && !flags.dry_run}});
}

// The first node is asked first; the others only where it does not lead.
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
      if (std::find(order.begin(), order.end(), replica.node_id) == order.end()) {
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
    if (result.ok() || result.reason == client::Reason::kInvalidArgument) {
      break;
    }
  }
  return result;
}

// One that other nodes hear, and kvctl does not, is given so many looks.
constexpr int kSilentLooks = 100;

bool IsHeardByOthers(const NodeAnswers& answers, uint64_t node_id) {
  return std::any_of(answers.statuses.begin(), answers.statuses.end(), [node_id](const auto& each) {
    return std::any_of(each.node.peers.begin(), each.node.peers.end(), [node_id](const auto& peer) {
      return peer.node_id == node_id && peer.alive;
    });
  });
}

// Where a node's replicas go.
void PrintMoves(Context& context, uint64_t node, const client::DrainNodeResult& result,
                bool changed, bool last_copies_told = true) {
  Table table({"node", "drained", "keyspace", "partition", "to"});
  Json moves = Json::array();
  const std::string drained = result.node.drained ? "yes" : "no";
  for (const auto& move : result.moves) {
    table.Add({fmt::to_string(node), drained, move.keyspace.empty() ? "(meta)" : move.keyspace,
               fmt::to_string(move.partition), fmt::to_string(move.to_node)});
    moves.push_back(
        {{"keyspace", move.keyspace}, {"partition", move.partition}, {"to_node", move.to_node}});
  }
  if (result.moves.empty()) {
    table.Add({fmt::to_string(node), drained, "", "", ""});
  }
  Json last_copies = Json::array();
  for (const client::PartitionName& name : result.last_copies) {
    last_copies.push_back({{"keyspace", name.keyspace}, {"partition", name.partition}});
  }
  context.Print(
      table, {{"node", node},
              {"drained", result.node.drained},
              {"removed", result.node.removed},
              {"changed", changed},
              {"moves", std::move(moves)},
              {"last_copies", last_copies_told ? std::move(last_copies) : Json()},
              {"last_copies_total", last_copies_told ? Json(result.last_copies_total) : Json()}});
}

// For a person, in the place of PrintMoves.
std::string DrainText(const DrainFlags& flags, const client::DrainNodeResult& result) {
  const std::string replicas = Counted(result.moves.size(), "replica");
  if (flags.undo) {
    return fmt::format("node {} {} replicas again", flags.node,
                       flags.dry_run ? "would take" : "takes");
  }
  if (flags.dry_run) {
    return fmt::format("draining node {} would move {}; -o table lists them", flags.node, replicas);
  }
  return flags.wait
             ? fmt::format("node {0} is drained; stop it, then: kvctl node remove {0}", flags.node)
             : fmt::format("node {} is draining; kvctl tasks shows how far it is", flags.node);
}

std::string RemovalText(const DrainFlags& flags, const client::DrainNodeResult& result) {
  const bool would = flags.dry_run && result.changed;
  std::string text = fmt::format("node {} {} removed", flags.node, would ? "would be" : "is");
  const auto rebuilt =
      result.moves.size() - std::min<size_t>(result.moves.size(), result.last_copies_total);
  if (rebuilt > 0) {
    text += fmt::format("; {} to rebuild on other nodes{}", Counted(rebuilt, "replica"),
                        would ? "" : " (kvctl tasks)");
  }
  return text;
}

// Nodes of a lower feature level name no last copies.
constexpr uint32_t kLastCopiesNamedFrom = 10;
constexpr size_t kLastCopiesShown = 50;

// What the removal loses; empty: nothing, or nothing that is told.
std::string LossText(const client::DrainNodeResult& result) {
  if (!result.ok() || !result.changed || result.last_copies.empty()) {
    return "";
  }
  std::vector<std::string> names;
  for (const client::PartitionName& name : result.last_copies) {
    names.push_back(fmt::format("{}/{}", name.keyspace, name.partition));
  }
  return fmt::format("node {} has the LAST COPY of {} partitions, whose data goes with it: {}",
                     result.node.id, result.last_copies_total,
                     FirstOf(names, kLastCopiesShown, result.last_copies_total));
}

bool MetaLeaderNamesLastCopies(Context& context, client::Client* client) {
  const auto state = client->GetClusterState(context.admin_options());
  return std::none_of(
      state.state.nodes.begin(), state.state.nodes.end(), [&state](const client::Node& node) {
        return node.id == MetaLeader(state.state) && node.feature_level < kLastCopiesNamedFrom;
      });
}

bool IsConfirmed(uint64_t node) {
  fmt::print(stderr,
             "This gives node {} up: what no other node has is lost, and it cannot return.\n"
             "Type its number to go on: ",
             node);
  std::string typed;
  std::getline(std::cin, typed);
  return typed == fmt::to_string(node);
}

}  // namespace

int RunPartitionMove(Context& context, const MoveFlags& flags) {
  if (!flags.cancel && (flags.from == 0 || flags.to == 0)) {
    return context.FailUsage("partition move", "--from and --to say which replica goes where");
  }
  client::Client* client = context.Connect("partition move");
  if (client == nullptr) {
    return kExitUsage;
  }
  if (const int code = CheckMoveToCancel(context, client, flags); code != kExitDone) {
    return code;
  }
  client::AdminOptions options = context.admin_options();
  options.dry_run = flags.dry_run;
  auto result = flags.cancel ? client->CancelMove(flags.keyspace, flags.partition, options)
                             : client->MovePartition({.keyspace = flags.keyspace,
                                                      .partition = flags.partition,
                                                      .from_node = flags.from,
                                                      .to_node = flags.to},
                                                     options);
  if (!result.ok()) {
    return context.Fail("partition move", result);
  }
  int code = kExitDone;
  if (flags.wait && !flags.dry_run && !result.partition.coming.empty()) {
    if (!AwaitMove(context, client, flags, &result.partition, &code)) {
      return code;
    }
    if (!flags.cancel && !Holds(result.partition.replicas, flags.to)) {
      return context.FailAs("partition move", kExitRefused, "CANCELLED",
                            "the move was cancelled meanwhile");
    }
  }
  PrintMove(context, flags, result.partition, result.changed);
  return kExitDone;
}

int RunTransferLeader(Context& context, const MoveFlags& flags) {
  client::Client* client = context.Connect("partition transfer-leader");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto state = client->GetClusterState(context.admin_options());
  if (!state.ok()) {
    return context.Fail("partition transfer-leader", state);
  }
  const client::Partition* partition = FindPartition(state.state, flags.keyspace, flags.partition);
  if (partition == nullptr) {
    return context.FailAs(
        "partition transfer-leader", kExitNotFound, "KEYSPACE_NOT_FOUND",
        fmt::format("no partition {} of a keyspace {}", flags.partition, flags.keyspace));
  }
  const auto result =
      AskLeader(context, client, state.state, *partition,
                {.keyspace = flags.keyspace, .partition = flags.partition, .to_node = flags.to});
  if (!result.ok()) {
    return context.Fail("partition transfer-leader", result);
  }
  Table table({"keyspace", "partition", "leader"});
  table.Add({flags.keyspace, fmt::to_string(flags.partition), fmt::to_string(result.leader_node)});
  context.Print(table, {{"keyspace", flags.keyspace},
                        {"partition", flags.partition},
                        {"leader_node", result.leader_node}});
  return kExitDone;
}

int RunNodeDrain(Context& context, const DrainFlags& flags) {
  client::Client* client = context.Connect("node drain");
  if (client == nullptr) {
    return kExitUsage;
  }
  client::AdminOptions options = context.admin_options();
  options.dry_run = flags.dry_run;
  auto result = client->DrainNode(flags.node, flags.undo, options);
  if (!result.ok()) {
    return context.Fail("node drain", result);
  }
  WaitNotice notice(context, "node drain");
  int silent = 0;
  while (flags.wait && !flags.undo && !flags.dry_run) {
    NodeAnswers answers;
    if (int code = kExitDone; !AskNodes(context, "node drain", &answers, &code)) {
      return code;
    }
    const std::string left = LeftAt(answers, flags.node);
    silent = left == kSilentNode ? silent + 1 : 0;
    if (left.empty() || silent == kSilentLooks ||
        (silent > 0 && !IsHeardByOthers(answers, flags.node))) {
      if (!left.empty()) {
        fmt::print(stderr,
                   "node {} does not answer: writes that it kept for others, if any, are not "
                   "brought to them\n",
                   flags.node);
      }
      result.moves.clear();
      break;
    }
    notice.Tell([&] {
      return fmt::format("node {}: {}{}", flags.node, left,
                         HindranceOf(context, client, [&flags](const client::ClusterTask& task) {
                           return task.from_nodes == std::vector{flags.node};
                         }));
    });
    std::this_thread::sleep_for(kWaitInterval);
  }
  if (context.brief()) {
    context.Remark(DrainText(flags, result));
  } else {
    PrintMoves(context, flags.node, result, result.changed && !flags.dry_run);
  }
  return kExitDone;
}

int RunNodeRemove(Context& context, const DrainFlags& flags) {
  client::Client* client = context.Connect("node remove");
  if (client == nullptr) {
    return kExitUsage;
  }
  client::AdminOptions options = context.admin_options();
  options.dry_run = true;
  auto result = client->RemoveNode(flags.node, options);
  const std::string loss = LossText(result);
  const bool told = !result.ok() || !loss.empty() || MetaLeaderNamesLastCopies(context, client);
  if (!told) {
    fmt::print(stderr, "{}",
               Wrapped("the meta leader runs an earlier version, which does not name last copies: "
                       "see that kvctl status shows no partition without a replica"));
  }
  const bool asks = !flags.yes && !flags.dry_run;
  const bool can_ask = isatty(STDIN_FILENO) != 0;
  // Beside JSON it is in the answer, or in the error.
  if (!loss.empty() && (!context.json() || (asks && can_ask))) {
    fmt::print(stderr, "{}", Wrapped(loss));
  }
  // Nobody is asked about what would be refused.
  if (asks && (!can_ask || (result.ok() && !IsConfirmed(flags.node)))) {
    return context.FailUsage(
        "node remove",
        fmt::format("not confirmed; nothing was removed (--yes goes on without asking){}",
                    context.json() && !loss.empty() ? "; " + loss : ""));
  }
  if (result.ok() && !flags.dry_run) {
    result = client->RemoveNode(flags.node, context.admin_options());
    // Another node may have been removed while the question stood.
    if (const std::string lost = LossText(result);
        !lost.empty() && lost != loss && !context.json()) {
      fmt::print(stderr, "{}", Wrapped(lost));
    }
  }
  if (!result.ok()) {
    return FailAtMetaLeader(context, "node remove", result);
  }
  if (!context.brief()) {
    PrintMoves(context, flags.node, result, result.changed && !flags.dry_run, told);
  }
  context.Remark(RemovalText(flags, result));
  return kExitDone;
}

}  // namespace quorate::kvctl
