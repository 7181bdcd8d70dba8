#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/task_rows.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"

namespace quorate::kvctl {
namespace {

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
      FanOut<client::RepairStatusResult>(nodes.size(), [&](size_t i, auto handler) {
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

absl::Status RunTasks(Context& context, client::Client* client) {
  auto listed = client->ListTasks(context.admin_options());
  RETURN_IF_ERROR(CheckMetaCall(context, listed));
  const auto state = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(state));
  std::vector<TaskRow> rows;
  for (client::ClusterTask& task : listed.tasks) {
    rows.push_back(RowOf(std::move(task)));
  }
  const std::vector<uint64_t> silent = AddRepairs(context, client, state.state, &rows);
  rows = StuckFirst(rows);
  if (context.format() == Format::kTable) {
    context.WriteRaw(TasksText(rows, context.colour()));
  } else {
    const RowList tasks = DescribeTasks(rows);
    context.Print(tasks.table(),
                  {{"tasks", tasks.json()}, {"left_out", listed.left_out}, {"silent", silent}},
                  "tasks");
  }
  if (listed.left_out > 0) {
    context.Remark(fmt::format("{} more tasks are not listed", listed.left_out));
  }
  if (!silent.empty()) {
    context.Remark(
        fmt::format("repairs on node {} are not listed: no answer", fmt::join(silent, ", ")));
  }
  return absl::OkStatus();
}

}  // namespace

void AddTasksCommand(Command& root) {
  Command& tasks = root.Add("tasks", "Show background tasks and what blocks them", RunTasks);
  tasks.examples = {
      {"kvctl tasks", "list moves, drains, policy changes and repairs, stuck ones first"},
      {"kvctl tasks --output json | jq '.tasks[] | select(.stuck)'",
       "list those that need an operator"}};
}

}  // namespace quorate::kvctl
