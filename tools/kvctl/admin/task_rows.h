// Pure functions that format the meta leader's tasks and the nodes' repairs for `kvctl tasks`.
#ifndef TOOLS_KVCTL_ADMIN_TASK_ROWS_H_
#define TOOLS_KVCTL_ADMIN_TASK_ROWS_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "quorate/cluster.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/row_list.h"

namespace quorate::kvctl {

struct TaskRow {
  std::string kind;
  client::ClusterTask task;
  bool timed = true;  // false: nobody knows its age
};

[[nodiscard]] TaskRow RowOf(client::ClusterTask task);

// Returns a row for each keyspace with repairs running or due on the node. `answering` holds the
// nodes that kvctl reached.
[[nodiscard]] std::vector<TaskRow> RepairRows(uint64_t node_id,
                                              const std::vector<client::RepairProgress>& progress,
                                              const std::set<uint64_t>& answering);

// Moves stuck tasks to the front, and otherwise keeps the order.
[[nodiscard]] std::vector<TaskRow> StuckFirst(const std::vector<TaskRow>& rows);

// As in "move orders/3".
[[nodiscard]] std::string TaskName(const client::ClusterTask& task);
// Returns whether `task` is to replace a node, and none of `all` has begun to move its replicas.
[[nodiscard]] bool WaitsToReplace(const client::ClusterTask& task,
                                  const std::vector<client::ClusterTask>& all);
// As in "node 3 is unavailable, and nothing moves yet".
[[nodiscard]] std::string AbsenceText(const client::ClusterTask& task);
// As in "drain node 3: 12 replicas left, about 40s".
[[nodiscard]] std::string TaskProgress(const client::ClusterTask& task);

// Returns a table for 80 columns, followed by what each task waits for.
[[nodiscard]] std::string TasksText(const std::vector<TaskRow>& rows, bool colour);
// This is for programs, so it truncates and rounds nothing.
[[nodiscard]] RowList DescribeTasks(const std::vector<TaskRow>& rows);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_TASK_ROWS_H_
