#ifndef SERVER_SERVICE_ADMIN_TASK_MONITOR_H_
#define SERVER_SERVICE_ADMIN_TASK_MONITOR_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/cluster/membership.h"
#include "server/cluster/state/replacements.h"
#include "server/maintenance/policy_changer.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "server/service/admin/open_tasks.h"
#include "server/service/admin/task_history.h"

namespace quorate {

// Polls long-running cluster changes, so that stuck ones show in the metrics. It works on the meta
// leader and only reads the PlacementController's last report. Times restart with each leader.
//
// The node owns it, and it runs on the control loop.
class TaskMonitor {
 public:
  // These must outlive the monitor.
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    const Membership* membership = nullptr;
    const PolicyChanger* policies = nullptr;
    MetricsRegistry* metrics = nullptr;
  };

  explicit TaskMonitor(const Parts& parts);

  // Starts polling, which continues until the loop stops.
  void Start();
  // Returns nullopt if this node is not the meta leader, or has only just become it.
  [[nodiscard]] std::optional<kv::v1::ListTasksResponse> List();
  // Explains a group by `view`, which may be newer than the report, so that callers see their own
  // moves. Calls share one plan per report. Returns nullopt when List would.
  [[nodiscard]] std::optional<kv::v1::ExplainPartitionResponse> Explain(
      const std::shared_ptr<const ClusterView>& view, uint64_t group_id);

 private:
  struct Gauges {
    kv::v1::TaskKind kind;
    Gauge* open;
    Gauge* stuck;
  };

  struct Plan {
    std::shared_ptr<const ClusterView> view{};  // `replacements` point into it
    std::shared_ptr<const ReconcileReport> report{};
    std::vector<Replacement> replacements{};
  };

  // Updates the metrics and returns the tasks, or nullopt when List would.
  std::optional<std::vector<kv::v1::Task>> Poll();
  void UpdateGauges(const std::vector<kv::v1::Task>& tasks);

  const Parts parts_;
  std::vector<Gauges> gauges_;
  // The report that `survey_` was computed from and points into.
  std::shared_ptr<const ReconcileReport> surveyed_;
  TaskSurvey survey_;
  TaskHistory history_;
  Plan plan_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_TASK_MONITOR_H_
