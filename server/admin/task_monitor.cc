#include "server/admin/task_monitor.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "server/admin/explain_partition.h"
#include "server/jobs/copy/copy_plan.h"

namespace quorate {
namespace {

constexpr Duration kTaskPollInterval = std::chrono::seconds(2);
constexpr size_t kTasksListedMax = 1000;

constexpr std::array<std::pair<kv::v1::TaskKind, const char*>, 12> kTaskLabels = {{
    {kv::v1::TASK_KIND_MOVE, "move"},
    {kv::v1::TASK_KIND_REBUILD, "rebuild"},
    {kv::v1::TASK_KIND_DRAIN, "drain"},
    {kv::v1::TASK_KIND_POLICY_CHANGE, "policy"},
    {kv::v1::TASK_KIND_PURGE, "purge"},
    {kv::v1::TASK_KIND_HELD_UP, "held-up"},
    {kv::v1::TASK_KIND_REPLACE, "replace"},
    {kv::v1::TASK_KIND_BALANCE, "balance"},
    {kv::v1::TASK_KIND_TRANSACTION, "lock"},
    {kv::v1::TASK_KIND_DROP, "drop"},
    {kv::v1::TASK_KIND_COPY, "copy"},
    {kv::v1::TASK_KIND_RESTORE, "restore"},
}};

}  // namespace

TaskMonitor::TaskMonitor(const Parts& parts) : parts_(parts) {
  MetricFamily<Gauge>& open =
      parts.metrics->GaugeFamily({.name = "quorate_tasks",
                                  .help = "Cluster tasks that are running or queued; reported by "
                                          "the node that leads the meta group, 0 elsewhere.",
                                  .labels = {"kind"}});
  MetricFamily<Gauge>& stuck =
      parts.metrics->GaugeFamily({.name = "quorate_tasks_stuck",
                                  .help = "Cluster tasks that wait for a node or an operator, or "
                                          "have made no progress for a long time.",
                                  .labels = {"kind"}});
  for (const auto& [kind, label] : kTaskLabels) {
    gauges_.push_back({.kind = kind, .open = &open.With({label}), .stuck = &stuck.With({label})});
  }
}

void TaskMonitor::Start() {
  poller_.Start(parts_.control, parts_.clock, kTaskPollInterval, [this] {
    plan_ = {};
    Poll(parts_.membership->LatestReport());
  });
}

kv::v1::ListTasksResponse TaskMonitor::List(const Report& report) {
  std::vector<kv::v1::Task> tasks = Poll(report);
  kv::v1::ListTasksResponse response;
  const size_t listed = std::min(tasks.size(), kTasksListedMax);
  for (size_t i = 0; i < listed; ++i) {
    *response.add_tasks() = std::move(tasks[i]);
  }
  for (std::string& advice : PartitionAdvice(report->view->state(), report->observed)) {
    response.add_advice(std::move(advice));
  }
  response.set_left_out(tasks.size() - listed + survey_.blocked_unlisted);
  return response;
}

kv::v1::ExplainPartitionResponse TaskMonitor::Explain(
    const Report& report, const std::shared_ptr<const ClusterView>& view, uint64_t group_id) {
  if (plan_.view != view || plan_.report != report) {
    plan_ = {.view = view,
             .report = report,
             .replacements = ReplacementsFor(view->state(), report->observed)};
  }
  return ExplainPlacement(view->state(), report->observed, plan_.replacements, *report->blocked,
                          view->group(group_id));
}

std::vector<kv::v1::Task> TaskMonitor::Poll(const Report& report) {
  if (report == nullptr) {
    survey_ = {};
    surveyed_ = nullptr;
    history_ = {};
    UpdateGauges({});
    return {};
  }
  const ClusterView& view = *report->view;
  if (surveyed_ == nullptr || surveyed_->view != report->view ||
      surveyed_->passes != report->passes) {
    survey_ = SurveyTasks(view, report->observed, *report->blocked, report->awaits_upgrade);
    surveyed_ = report;
  }
  const auto awaited = [this, &view](const kv::v1::Keyspace& keyspace) {
    return parts_.policies->Waiting(view, keyspace);
  };
  std::vector<kv::v1::Task> tasks =
      history_.Note(OpenTasks(view, report->observed, survey_, awaited), parts_.clock->Now());
  for (const auto& more : {parts_.transactions->Tasks(), parts_.copies->Tasks(*report)}) {
    for (const kv::v1::Task& task : more) {
      tasks.insert(
          task.stuck() ? std::ranges::find(tasks, false, &kv::v1::Task::stuck) : tasks.end(), task);
    }
  }
  UpdateGauges(tasks);
  return tasks;
}

void TaskMonitor::UpdateGauges(const std::vector<kv::v1::Task>& tasks) {
  for (const Gauges& gauges : gauges_) {
    auto open = static_cast<int64_t>(
        gauges.kind == kv::v1::TASK_KIND_HELD_UP ? survey_.blocked_unlisted : 0);
    int64_t stuck = open;
    for (const kv::v1::Task& task : tasks) {
      open += task.kind() == gauges.kind ? 1 : 0;
      stuck += task.kind() == gauges.kind && task.stuck() ? 1 : 0;
    }
    gauges.open->Set(open);
    gauges.stuck->Set(stuck);
  }
}

}  // namespace quorate
