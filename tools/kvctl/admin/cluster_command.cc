// cluster recover: a cluster whose meta group lost its majority for good goes on from one node.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/cluster_survivor.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/commands.h"

namespace quorate::kvctl {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kClusterRecover = "cluster recover";

std::vector<std::string> NextStepsAfter(const client::RecoverClusterResult& result) {
  std::vector<std::string> steps;
  for (const uint64_t node : result.missing_nodes) {
    steps.push_back(fmt::format("kvctl node remove {} (if it is gone for good)", node));
  }
  steps.emplace_back("kvctl partition recover KEYSPACE PARTITION (each that has no majority)");
  return steps;
}

void PrintClusterRecovery(Context& context, const ClusterRecoverFlags& flags,
                          const NodeAnswers& answers, uint64_t survivor,
                          const client::RecoverClusterResult& result) {
  const std::string state = !result.changed ? "was recovered before"
                            : flags.dry_run ? "would be recovered"
                                            : "recovered";
  Table table({"node", "voted", "line", "epoch", "becomes"});
  Json nodes = Json::array();
  for (const client::Node& node : answers.state.nodes) {
    if (node.removed) {
      continue;
    }
    const client::NodeStatus* status = answers.StatusOf(node.id);
    const bool voted = Holds(answers.state.meta.replicas, node.id);
    const bool missing =
        std::count(result.missing_nodes.begin(), result.missing_nodes.end(), node.id) > 0;
    table.Add({fmt::to_string(node.id), voted ? "yes" : "no",
               status == nullptr ? "-" : fmt::to_string(status->line),
               status == nullptr ? "-" : fmt::to_string(status->epoch),
               node.id == survivor ? "the only voter"
               : missing           ? "missing"
                                   : "a member"});
    nodes.push_back({{"node", node.id},
                     {"voted", voted},
                     {"line", status == nullptr ? Json() : Json(status->line)},
                     {"epoch", status == nullptr ? Json() : Json(status->epoch)},
                     {"missing", missing}});
  }
  const std::vector<std::string> steps = NextStepsAfter(result);
  context.Print(table, {{"from_node", survivor},
                        {"line", result.line},
                        {"state", state},
                        {"changed", result.changed && !flags.dry_run},
                        {"missing_nodes", result.missing_nodes},
                        {"nodes", std::move(nodes)},
                        {"next_steps", steps}});
  context.Remark(fmt::format(
      "The cluster state {} from node {}, on line {}. Changes of it that this node has not seen "
      "(keyspaces, moves, nodes) are lost; this step deletes no keys or values.",
      result.changed && !flags.dry_run ? "was recovered" : state, survivor, result.line));
  if (!result.missing_nodes.empty()) {
    context.Remark(
        fmt::format("Missing: node {}. One that returns takes the new line, unless the lost "
                    "changes gave or took replicas of it: then it is not ready, and deletes "
                    "nothing. Either kvctl cluster recover --node goes on from its state instead, "
                    "or it is wiped once its partitions are whole without it, one node at a time.",
                    fmt::join(result.missing_nodes, ", ")));
  }
  for (const std::string& step : steps) {
    context.Remark("next: " + step);
  }
}

}  // namespace

int RunClusterRecover(Context& context, const ClusterRecoverFlags& flags) {
  if (!flags.accept_loss && !flags.dry_run) {
    return context.FailUsage(
        kClusterRecover,
        "changes of the cluster state that the chosen node has not seen are lost for good: "
        "--dry-run says from which node the cluster would go on, --accept-loss does it");
  }
  NodeAnswers answers;
  if (int code = kExitDone; !AskNodes(context, kClusterRecover, &answers, &code)) {
    return code;
  }
  const Survivor survivor = ChooseSurvivor(answers, flags.node);
  if (survivor.node_id == 0) {
    return context.FailAs(kClusterRecover, survivor.code, survivor.reason, survivor.why_not);
  }
  const auto node =
      std::find_if(answers.state.nodes.begin(), answers.state.nodes.end(),
                   [&survivor](const client::Node& each) { return each.id == survivor.node_id; });
  client::AdminOptions options = context.admin_options();
  options.dry_run = flags.dry_run;
  const auto result = context.Connect(kClusterRecover)
                          ->RecoverCluster(node->address,
                                           {.node_id = node->id,
                                            .line = answers.StatusOf(node->id)->line,
                                            .accept_loss = flags.accept_loss},
                                           options);
  if (!result.ok()) {
    return context.Fail(kClusterRecover, result);
  }
  PrintClusterRecovery(context, flags, answers, node->id, result);
  return kExitDone;
}

}  // namespace quorate::kvctl
