// tasks, partition explain: what the leader of the meta group does, and why.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/task_rows.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kZoneWidth = 56;

// Returns the nodes that did not answer.
std::vector<uint64_t> AddRepairs(Context& context, client::Client* client,
                                 const client::ClusterState& state, std::vector<TaskRow>* rows) {
  if (std::none_of(state.keyspaces.begin(), state.keyspaces.end(), [](const auto& keyspace) {
        return keyspace.policy.replication == client::Replication::kQuorum;
      })) {
    return {};
  }
  std::vector<client::Node> nodes = state.nodes;
  std::erase_if(nodes, [](const client::Node& node) { return node.removed; });
  const auto answers =
      AskAll<client::RepairStatusResult>(nodes.size(), [&](size_t i, auto handler) {
        client->RepairStatusAsync(nodes[i].address, "", OptionsForEachNode(context),
                                  std::move(handler));
      });
  std::set<uint64_t> answering;
  std::vector<uint64_t> silent;
  for (size_t i = 0; i < nodes.size(); ++i) {
    // Where a new node has the address of a lost one, it is the new one that answers.
    const bool succeeded =
        std::any_of(nodes.begin() + static_cast<ptrdiff_t>(i) + 1, nodes.end(),
                    [&](const client::Node& later) { return later.address == nodes[i].address; });
    if (answers[i].ok() && !succeeded) {
      answering.insert(nodes[i].id);
    } else {
      silent.push_back(nodes[i].id);
    }
  }
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (answering.contains(nodes[i].id)) {
      const std::vector<TaskRow> more = RepairRows(nodes[i].id, answers[i].progress, answering);
      rows->insert(rows->end(), more.begin(), more.end());
    }
  }
  return silent;
}

std::string ExplanationText(const client::ExplainPartitionResult& result) {
  Table table({"node", "replica", "zone"});
  std::string reasons;
  for (const client::NodeExplanation& node : result.nodes) {
    table.Add({fmt::to_string(node.node_id), node.role, Cut(Printable(node.zone), kZoneWidth)});
    reasons += Wrapped(fmt::format("node {}: {}", node.node_id, Printable(node.why)));
  }
  return fmt::format(
      "{}\n{}\n{}{}", table.Aligned(), reasons, Wrapped("next: " + Printable(result.outlook)),
      Wrapped("Among nodes whose disks have room the planner chooses by zones, then by bounds, "
              "then the least full node, and in a new keyspace last by the order of the ring."));
}

}  // namespace

int RunTasks(Context& context) {
  client::Client* client = context.Connect("tasks");
  if (client == nullptr) {
    return kExitUsage;
  }
  auto listed = client->ListTasks(context.admin_options());
  if (!listed.ok()) {
    return FailAtMetaLeader(context, "tasks", listed);
  }
  const auto state = client->GetClusterState(context.admin_options());
  if (!state.ok()) {
    return context.Fail("tasks", state);
  }
  std::vector<TaskRow> rows;
  for (client::ClusterTask& task : listed.tasks) {
    rows.push_back(RowOf(std::move(task)));
  }
  const std::vector<uint64_t> silent = AddRepairs(context, client, state.state, &rows);
  rows = StuckFirst(rows);
  if (context.format() == Format::kTable) {
    context.Write(TasksText(rows, context.colour()));
  } else {
    context.Print(TasksTable(rows),
                  {{"tasks", TasksJson(rows)}, {"left_out", listed.left_out}, {"silent", silent}},
                  "tasks");
  }
  if (listed.left_out > 0) {
    context.Remark(fmt::format("{} more tasks are not listed", listed.left_out));
  }
  if (!silent.empty()) {
    context.Remark(
        fmt::format("repairs on node {} are not listed: no answer", fmt::join(silent, ", ")));
  }
  return kExitDone;
}

int RunPartitionExplain(Context& context, const PartitionFlags& flags) {
  client::Client* client = context.Connect("partition explain");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto result =
      client->ExplainPartition(flags.keyspace, flags.partition, context.admin_options());
  if (!result.ok()) {
    return FailAtMetaLeader(context, "partition explain", result);
  }
  if (context.format() == Format::kTable) {
    context.Write(ExplanationText(result));
    return kExitDone;
  }
  Table table({"node", "replica", "zone", "why"});
  auto nodes = nlohmann::ordered_json::array();
  for (const client::NodeExplanation& node : result.nodes) {
    table.Add({fmt::to_string(node.node_id), node.role, node.zone, node.why});
    nodes.push_back(
        {{"node", node.node_id}, {"zone", node.zone}, {"role", node.role}, {"why", node.why}});
  }
  context.Print(table,
                {{"keyspace", flags.keyspace},
                 {"partition", result.partition.partition},
                 {"group", result.partition.group_id},
                 {"epoch", result.partition.epoch},
                 {"nodes", std::move(nodes)},
                 {"outlook", result.outlook}},
                "nodes");
  context.Remark("next: " + Printable(result.outlook));
  return kExitDone;
}

}  // namespace quorate::kvctl
