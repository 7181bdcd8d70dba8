#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "client/src/transport/node_error.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct NodeSettingsFlags {
  std::string node;  // a lone argument that is not a number is taken as `part`
  std::string part;  // a substring of the settings' names
};

struct DrainFlags {
  uint64_t node = 0;
  bool undo = false;
  bool leaders = false;
  bool wait = false;
  bool dry_run = false;
  bool yes = false;  // remove
};

absl::Status RunNodeList(Context& context) {
  ASSIGN_OR_RETURN(const NodeStatuses answers, AskNodes(context));
  context.Print(context.format() == Format::kTable
                    ? NodeTableForTerminal(answers, nullptr, /*with_removed=*/true)
                    : NodeTable(answers),
                {{"nodes", NodesJson(answers)}}, "nodes");
  return absl::OkStatus();
}

// For a person: a size with its unit, a list or a long path over several lines.
std::vector<std::string> LinesOf(const client::NodeSetting& setting) {
  constexpr size_t kLineMax = 23;
  if (uint64_t bytes = 0;
      setting.name.contains("bytes") && absl::SimpleAtoi(setting.value, &bytes) && bytes >= 1024) {
    std::string size = BytesText(bytes);
    std::erase(size, ' ');  // as the node writes round ones
    return {size};
  }
  std::vector<std::string> lines;
  std::string_view rest = setting.value;
  while (rest.size() > kLineMax) {
    const size_t end = std::min(rest.find_last_of(",/", kLineMax - 1), rest.size() - 1) + 1;
    lines.emplace_back(rest.substr(0, end));
    rest.remove_prefix(end);
  }
  if (lines.empty() || !rest.empty()) {
    lines.emplace_back(rest);
  }
  return lines;
}

absl::Status PrintSettings(Context& context, const client::NodeStatus& node,
                           const std::string& part) {
  Table table({"setting", "value", "from"});
  auto all = Json::array();
  for (const client::NodeSetting& setting : node.settings) {
    if (!setting.name.contains(part)) {
      continue;
    }
    const std::string from = setting.source.empty() ? "default" : setting.source;
    const std::vector<std::string> lines =
        context.brief() ? LinesOf(setting) : std::vector{setting.value};
    table.Add({Printable(setting.name), Printable(lines[0]), Printable(from)});
    for (size_t i = 1; i < lines.size(); ++i) {
      table.Add({"", Printable(lines[i]), ""});
    }
    all.push_back({{"setting", setting.name}, {"value", setting.value}, {"from", from}});
  }
  if (all.empty()) {
    return CommandError(kExitNotFound, "not-found",
                        fmt::format("no setting has '{}' in its name", Printable(part)));
  }
  context.Print(table, {{"node", node.node_id}, {"settings", std::move(all)}}, "settings");
  return absl::OkStatus();
}

absl::Status RunNodeSettings(Context& context, client::Client* client,
                             const NodeSettingsFlags& flags) {
  uint64_t number = 0;
  const bool names_node = absl::SimpleAtoi(flags.node, &number);
  const uint64_t node_id = names_node ? number : 0;
  if (!names_node && (!flags.part.empty() || flags.node.contains(':'))) {
    return UsageError("NODE is an id from kvctl node list");
  }
  std::string address = FirstAddress(context.options());
  if (node_id != 0) {
    const auto state = client->GetClusterState(context.admin_options());
    const auto& nodes = state.state.nodes;
    const auto node = std::find_if(nodes.begin(), nodes.end(),
                                   [node_id](const auto& each) { return each.id == node_id; });
    if (node == nodes.end()) {
      return state.ok() ? CommandError(kExitNotFound, "not-found",
                                       fmt::format("there is no node {}", node_id))
                        : context.Check(state);
    }
    address = node->address;
  }
  auto answer = FanOut<client::NodeStatusResult>(1, [&](size_t, auto handler) {
    client->NodeSettingsAsync(address, context.admin_options(), std::move(handler));
  })[0];
  if (!answer.ok()) {
    answer.status = client::ErrorAtNode(address, answer.status);
    return context.Check(answer);
  }
  if (node_id != 0 && answer.node.node_id != node_id) {
    return CommandError(
        kExitUnreachable, "unreachable",
        fmt::format("node {} answers at the address of node {}", answer.node.node_id, node_id));
  }
  return PrintSettings(context, answer.node, names_node ? flags.part : flags.node);
}

// Wait this many polls for a node that its peers can reach but kvctl cannot.
constexpr int kSilentPollsMax = 100;

void PrintMoves(Context& context, uint64_t node, const client::DrainNodeResult& result,
                bool changed) {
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
  context.Print(table, {{"node", node},
                        {"drained", result.node.drained},
                        {"removed", result.node.removed},
                        {"changed", changed},
                        {"moves", std::move(moves)},
                        {"last_copies", std::move(last_copies)},
                        {"last_copies_total", result.last_copies_total}});
}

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

constexpr size_t kLastCopiesShown = 50;

// Describes the last copies that the removal loses, or returns "" if none were reported.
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

// Waits until the node can be stopped.
absl::Status AwaitDrain(Context& context, client::Client* client, uint64_t node) {
  int silent = 0;
  ClusterLink link = LinkOf(context);
  const auto look = [&] {
    NodeStatuses answers;
    if (const client::Result asked = AskNodes(link, &answers); !asked.ok()) {
      return WaitState::Unseen(asked);
    }
    const std::string left = LeftAt(answers, node);
    silent = left == kSilentNode ? silent + 1 : 0;
    // If no node answers, all may have paused just now. The next look would then fail as a whole.
    const int silent_min = NodesThatAnswer(answers).empty() ? 2 : 1;
    if (silent == kSilentPollsMax || (silent >= silent_min && !IsHeardByOthers(answers, node))) {
      fmt::print(stderr, "node {} does not answer: any hints that it holds will not be delivered\n",
                 node);
      return WaitState::Ended();
    }
    return left.empty() ? WaitState::Ended() : WaitState::Pending([&context, client, node, left] {
      return fmt::format("node {}: {}{}", node, left,
                         BlockerOf(context, client, [node](const client::ClusterTask& task) {
                           return task.from_nodes == std::vector{node};
                         }));
    });
  };
  return WaitUntilEnded(context, look(), look);
}

// Waits until the node leads only partitions that have no other replica.
absl::Status AwaitLeadersGone(Context& context, ClusterLink& link, uint64_t node) {
  const auto look = [&] {
    NodeStatuses answers;
    if (const client::Result asked = AskForHealth(link, &answers); !asked.ok()) {
      return WaitState::Unseen(asked);
    }
    const auto listed = answers.replicas.find(node);
    if (listed == answers.replicas.end() || !listed->second.ok()) {
      return IsHeardByOthers(answers, node) ? WaitState::Pending([node] {
        return fmt::format("node {} does not answer", node);
      })
                                            : WaitState::Ended();
    }
    const auto left =
        static_cast<size_t>(std::ranges::count_if(listed->second.replicas, [](const auto& each) {
          return each.role == client::ReplicaRole::kLeader && each.voters.size() > 1;
        }));
    return left == 0 ? WaitState::Ended() : WaitState::Pending([node, left] {
      return fmt::format(
          "node {} leads {}; each needs a replica that is up to date, and neither full nor drained",
          node, Counted(left, "partition"));
    });
  };
  return WaitUntilEnded(context, look(), look);
}

absl::Status DrainLeaders(Context& context, client::Client* client, const DrainFlags& flags) {
  const auto result =
      client->DrainLeaders(flags.node, flags.undo, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(context.Check(result));
  const bool waits = flags.wait && !flags.undo && !flags.dry_run;
  if (waits) {
    context.NoteApplied("the drain was accepted, and kvctl node list shows the leaders");
    ClusterLink link = LinkOf(context);
    RETURN_IF_ERROR(AwaitLeadersGone(context, link, flags.node));
  }
  if (!context.brief()) {
    context.PrintRow({"node", "leaders drained"},
                     {{"node", flags.node},
                      {"leaders_drained", result.node.leaders_drained, "leaders drained"},
                      {"changed", result.changed && !flags.dry_run}});
  }
  context.Remark(
      flags.undo ? fmt::format("node {} {} lead again", flags.node, flags.dry_run ? "would" : "may")
                 : fmt::format("node {} {} its leaders, and keeps its replicas", flags.node,
                               flags.dry_run ? "would hand over"
                               : waits       ? "has handed over"
                                             : "hands over"));
  return absl::OkStatus();
}

absl::Status RunNodeDrain(Context& context, client::Client* client, const DrainFlags& flags) {
  if (flags.leaders) {
    return DrainLeaders(context, client, flags);
  }
  auto result = client->DrainNode(flags.node, flags.undo, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(context.Check(result));
  if (flags.wait && !flags.undo && !flags.dry_run) {
    context.NoteApplied("the drain was accepted, and kvctl tasks shows how far it is");
    RETURN_IF_ERROR(AwaitDrain(context, client, flags.node));
    result.moves.clear();
  }
  if (context.brief()) {
    context.Remark(DrainText(flags, result));
  } else {
    PrintMoves(context, flags.node, result, result.changed && !flags.dry_run);
  }
  return absl::OkStatus();
}

absl::Status RunNodeRemove(Context& context, client::Client* client, const DrainFlags& flags) {
  auto result = client->RemoveNode(flags.node, context.admin_options(/*dry_run=*/true));
  const std::string loss = LossText(result);
  const bool asks = !flags.yes && !flags.dry_run;
  const bool can_ask = isatty(STDIN_FILENO) != 0;
  // With JSON, the result or the error carries it.
  if (!loss.empty() && (!context.json() || (asks && can_ask))) {
    fmt::print(stderr, "{}", Wrapped(loss));
  }
  const std::string warning = fmt::format(
      "This removes node {} for good. Data that no other node has is lost.\nType its "
      "number",
      flags.node);
  // Do not prompt for a removal that would be refused.
  if (asks && (!can_ask || (result.ok() && !Confirm(warning, fmt::to_string(flags.node))))) {
    return UsageError(
        fmt::format("not confirmed; nothing was removed (--yes skips the confirmation){}",
                    context.json() && !loss.empty() ? "; " + loss : ""));
  }
  if (result.ok() && !flags.dry_run) {
    result = client->RemoveNode(flags.node, context.admin_options());
    // Another node may have been removed during the prompt.
    if (const std::string lost = LossText(result);
        !lost.empty() && lost != loss && !context.json()) {
      fmt::print(stderr, "{}", Wrapped(lost));
    }
  }
  RETURN_IF_ERROR(CheckMetaCall(context, result));
  if (!context.brief()) {
    PrintMoves(context, flags.node, result, result.changed && !flags.dry_run);
  }
  context.Remark(RemovalText(flags, result));
  return absl::OkStatus();
}

}  // namespace

void AddNodeCommand(Command& root) {
  auto& flags = root.NewFlags<DrainFlags>();
  Command& node = root.Add("node", "List, drain and remove nodes");
  Command& list = node.Add("list", "List all nodes and their state", RunNodeList);
  list.examples = {{"kvctl node list", "print one line per node"}};
  auto& filter = root.NewFlags<NodeSettingsFlags>();

  Command& settings =
      node.Add("settings", "Show a node's options and their sources", RunNodeSettings, filter);
  settings.Argument("[NODE]", &filter.node, "default: the first endpoint's node");
  settings.Argument("[TEXT]", &filter.part, "show only options whose name contains this");
  settings.examples = {
      {"kvctl node settings 2", "show each option with the flag or file that set it"},
      {"kvctl node settings 2 cache", "show only cache-bytes"}};

  Command& drain = node.Add("drain", "Move all replicas off a node", RunNodeDrain, flags);
  drain.Argument("NODE", &flags.node);
  drain.Flag("--leaders", &flags.leaders, "move only its leaders away, and keep its replicas");
  drain.Flag("--undo", &flags.undo, "allow replicas, or leaders, on the node again");
  drain.Flag("--wait", &flags.wait, "wait until the node has no replicas, or leaders");
  drain.Flag("--dry-run", &flags.dry_run, "only show what would be moved");
  drain.examples = {
      {"kvctl node drain 3 --dry-run", "show the planned moves"},
      {"kvctl node drain 3 --wait", "return when node 3 can be stopped for good"},
      {"kvctl node drain 3 --leaders --wait", "prepare for work that slows node 3 down"},
      {"kvctl node drain 3 --undo", "allow replicas on it again"}};

  Command& remove =
      node.Add("remove", "Remove a node from the cluster for good", RunNodeRemove, flags);
  remove.Argument("NODE", &flags.node);
  remove.Flag("--yes", &flags.yes, "skip the confirmation, even for last copies");
  remove.Flag("--dry-run", &flags.dry_run, "only show what would be lost and rebuilt");
  remove.examples = {
      {"kvctl node remove 3 --dry-run", "show what would be lost, and what is rebuilt where"},
      {"kvctl node remove 3", "remove a node whose disk is gone, after confirmation"}};
}

}  // namespace quorate::kvctl
