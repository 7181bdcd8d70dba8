#include "tools/kvctl/admin/task_rows.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// With the other columns at their widest, and without the age, these make 80.
constexpr size_t kSubjectWidth = 19;
constexpr size_t kNodesWidth = 10;
// At most this many tasks are named for one reason.
constexpr size_t kSubjectsNamed = 3;

// `width`: the keyspace's name is cut so that all fits; the partition never is.
std::string SubjectOf(const client::ClusterTask& task, size_t width = std::string::npos) {
  if (task.kind == client::ClusterTaskKind::kBalance) {
    return "cluster";
  }
  if (task.kind == client::ClusterTaskKind::kDrain ||
      task.kind == client::ClusterTaskKind::kReplace) {
    return fmt::format("node {}", fmt::join(task.from_nodes, ","));
  }
  if (task.keyspace.empty()) {
    return "(meta)";
  }
  const std::string partition = task.partition ? fmt::format("/{}", *task.partition) : "";
  return Cut(Printable(task.keyspace), width - partition.size()) + partition;
}

std::string NodesCell(const client::ClusterTask& task) {
  if (task.to_nodes.empty()) {
    return task.from_nodes.empty() ? "-" : fmt::format("{}", fmt::join(task.from_nodes, ","));
  }
  return fmt::format("{}>{}", fmt::join(task.from_nodes, ","), fmt::join(task.to_nodes, ","));
}

// A copy is measured against the size on disk, which omits what is still in memory.
bool IsPastEstimate(const client::ClusterTask& task) {
  return task.kind == client::ClusterTaskKind::kCopy && task.left == 0;
}

std::string LeftCell(const client::ClusterTask& task) {
  if (task.unit.empty() || IsPastEstimate(task)) {
    return "-";
  }
  if (task.unit == "bytes") {
    return BytesText(task.left);
  }
  return fmt::format("{} {}", task.left, Printable(task.unit));
}

std::string ShareCell(const client::ClusterTask& task) {
  const uint64_t whole = task.done + task.left;
  return task.unit.empty() || whole == 0 || IsPastEstimate(task)
             ? "-"
             : fmt::format("{} %", task.done * 100 / whole);
}

// Returns "" if there is no estimate.
std::string TimeLeftText(const client::ClusterTask& task) {
  return task.time_left ? DurationText(static_cast<uint64_t>(task.time_left->count())) : "";
}

// Lists each reason once, with its tasks.
std::string ReasonsText(const std::vector<TaskRow>& rows) {
  std::vector<std::pair<std::string, std::vector<std::string>>> reasons;
  std::map<std::string, size_t> places;
  for (const TaskRow& row : rows) {
    if (row.task.waits_for.empty()) {
      continue;
    }
    const auto [place, is_new] = places.try_emplace(row.task.waits_for, reasons.size());
    if (is_new) {
      reasons.push_back({row.task.waits_for, {}});
    }
    // The repairs of several nodes have one name.
    std::vector<std::string>& subjects = reasons[place->second].second;
    std::string subject = row.kind + " " + SubjectOf(row.task);
    if (!std::ranges::contains(subjects, subject)) {
      subjects.push_back(std::move(subject));
    }
  }
  std::string text;
  for (const auto& [why, subjects] : reasons) {
    text += Wrapped(
        fmt::format("{}: {}", FirstOf(subjects, kSubjectsNamed, subjects.size()), Printable(why)));
  }
  return text;
}

// One node's comparisons of one keyspace.
struct RepairSum {
  uint64_t equal = 0;
  uint64_t open = 0;
  uint64_t running = 0;
  std::set<uint64_t> silent{};
  std::string failure{};
};

std::string WhatRepairWaitsFor(uint64_t node_id, const RepairSum& sum) {
  if (!sum.silent.empty()) {
    return fmt::format("owners on node {} do not answer", fmt::join(sum.silent, ", "));
  }
  if (!sum.failure.empty()) {
    return fmt::format("a comparison of node {} failed, and is tried again: {}", node_id,
                       sum.failure);
  }
  return sum.running > 0 ? "owners are compared, pair by pair" : "pairs of owners wait their turn";
}

}  // namespace

TaskRow RowOf(client::ClusterTask task) {
  std::string kind = client::PrintedText(task.kind);
  return {.kind = std::move(kind), .task = std::move(task)};
}

std::string TaskName(const client::ClusterTask& task) {
  return client::PrintedText(task.kind) + " " + SubjectOf(task);
}

bool WaitsToReplace(const client::ClusterTask& task, const std::vector<client::ClusterTask>& all) {
  return task.kind == client::ClusterTaskKind::kReplace && !task.time_left &&
         std::ranges::none_of(all, [&task](const client::ClusterTask& other) {
           return other.kind == client::ClusterTaskKind::kMove &&
                  std::ranges::find_first_of(other.from_nodes, task.from_nodes) !=
                      other.from_nodes.end();
         });
}

std::string AbsenceText(const client::ClusterTask& task) {
  return SubjectOf(task) + " is unavailable, and nothing moves yet";
}

std::string TaskProgress(const client::ClusterTask& task) {
  if (IsPastEstimate(task)) {
    return fmt::format("{}: {} copied", TaskName(task), BytesText(task.done));
  }
  return fmt::format("{}: {} left{}{}", TaskName(task), LeftCell(task),
                     task.time_left ? ", about " : "", TimeLeftText(task));
}

std::vector<TaskRow> RepairRows(uint64_t node_id,
                                const std::vector<client::RepairProgress>& progress,
                                const std::set<uint64_t>& answering) {
  std::map<std::string, RepairSum> sums;
  for (const client::RepairProgress& pair : progress) {
    RepairSum& sum = sums[pair.keyspace];
    if (!pair.running && !pair.due) {
      ++sum.equal;
      continue;
    }
    ++sum.open;
    if (pair.running) {
      ++sum.running;
    } else if (!answering.contains(pair.peer_node)) {
      sum.silent.insert(pair.peer_node);
    } else if (sum.failure.empty()) {
      sum.failure = pair.failure;
    }
  }
  std::vector<TaskRow> rows;
  for (const auto& [keyspace, sum] : sums) {
    if (sum.open > 0) {
      rows.push_back({.kind = "repair",
                      .task = {.keyspace = keyspace,
                               .from_nodes = {node_id},
                               .done = sum.equal,
                               .left = sum.open,
                               .unit = "pairs",
                               .waits_for = WhatRepairWaitsFor(node_id, sum),
                               .stuck = !sum.silent.empty()},
                      .timed = false});
    }
  }
  return rows;
}

std::vector<TaskRow> StuckFirst(const std::vector<TaskRow>& rows) {
  std::vector<TaskRow> sorted;
  for (const bool stuck : {true, false}) {
    std::copy_if(rows.begin(), rows.end(), std::back_inserter(sorted),
                 [stuck](const TaskRow& row) { return row.task.stuck == stuck; });
  }
  return sorted;
}

std::string TasksText(const std::vector<TaskRow>& rows, bool colour) {
  if (rows.empty()) {
    return "nothing is under way, and nothing waits\n";
  }
  Table table({"kind", "of", "nodes", "done", "left", "for", "eta", "stuck"});
  std::vector<client::ClusterTask> all;
  std::ranges::transform(rows, std::back_inserter(all), &TaskRow::task);
  for (const auto& [kind, task, timed] : rows) {
    table.Add({kind, SubjectOf(task, kSubjectWidth), Cut(NodesCell(task), kNodesWidth),
               WaitsToReplace(task, all) ? "waits" : ShareCell(task), LeftCell(task),
               timed ? DurationText(static_cast<uint64_t>(task.age.count())) : "-",
               task.time_left ? TimeLeftText(task) : "-", task.stuck ? "yes" : "no"},
              task.stuck ? Table::Mark::kBad : Table::Mark::kNone);
  }
  return table.Fitted({"for"}).Aligned(colour) + "\n" + ReasonsText(rows);
}

RowList DescribeTasks(const std::vector<TaskRow>& rows) {
  RowList tasks({"kind", "keyspace", "partition", "from", "to", "done", "left", "unit", "age_ms",
                 "idle_ms", "stuck", "waits_for", "left_ms"});
  const auto number = [](const char* key, const Json& value) {
    return RowField{key, value, key, value.is_null() ? "" : value.dump()};
  };
  for (const auto& [kind, task, timed] : rows) {
    tasks.Add({{"kind", kind},
               {"keyspace", task.keyspace},
               number("partition", task.partition ? Json(*task.partition) : Json()),
               {"from_nodes", task.from_nodes, "from",
                fmt::format("{}", fmt::join(task.from_nodes, ","))},
               {"to_nodes", task.to_nodes, "to", fmt::format("{}", fmt::join(task.to_nodes, ","))},
               {"done", task.done},
               {"left", task.left},
               {"unit", task.unit},
               number("age_ms", timed ? Json(task.age.count()) : Json()),
               number("idle_ms", timed ? Json(task.idle.count()) : Json()),
               {"stuck", task.stuck},
               {"waits_for", task.waits_for},
               number("left_ms", task.time_left ? Json(task.time_left->count()) : Json())});
  }
  return tasks;
}

}  // namespace quorate::kvctl
