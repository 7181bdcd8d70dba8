#ifndef SERVER_ADMIN_TASK_MONITOR_H_
#define SERVER_ADMIN_TASK_MONITOR_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "common/periodic_task.h"
#include "kv/v1/admin.pb.h"
#include "server/admin/open_tasks.h"
#include "server/admin/task_history.h"
#include "server/cluster/membership.h"
#include "server/cluster/planning/replacements.h"
#include "server/jobs/copy/keyspace_copies.h"
#include "server/maintenance/policy_changer.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "server/transactions/transactions.h"

namespace quorate {

// Polls long-running cluster changes, so that stuck ones show in the metrics. It works on the meta
// leader and only reads the PlacementController's last report. Times restart with each leader.
//
// The node owns it, and it runs on the control loop.
class TaskMonitor {
 public:
  using Report = std::shared_ptr<const ReconcileReport>;

  // These must outlive the monitor.
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    const Membership* membership = nullptr;
    const PolicyChanger* policies = nullptr;
    const Transactions* transactions = nullptr;
    const KeyspaceCopies* copies = nullptr;
    MetricsRegistry* metrics = nullptr;
  };

  explicit TaskMonitor(const Parts& parts);

  // Starts polling, which continues until the loop stops.
  void Start();
  // Both take the latest report, which must not be null.
  [[nodiscard]] kv::v1::ListTasksResponse List(const Report& report);
  // Explains a group by `view`, which may be newer than the report, so that callers see their own
  // moves. Calls share one plan per report.
  [[nodiscard]] kv::v1::ExplainPartitionResponse Explain(
      const Report& report, const std::shared_ptr<const ClusterView>& view, uint64_t group_id);

 private:
  struct Gauges {
    kv::v1::TaskKind kind;
    Gauge* open;
    Gauge* stuck;
  };

  struct Plan {
    std::shared_ptr<const ClusterView> view{};  // `replacements` point into it
    Report report{};
    std::vector<Replacement> replacements{};
  };

  // Updates the metrics and returns the tasks. `report` is null except on the meta leader.
  std::vector<kv::v1::Task> Poll(const Report& report);
  void UpdateGauges(const std::vector<kv::v1::Task>& tasks);

  const Parts parts_;
  std::vector<Gauges> gauges_;
  // The report that `survey_` was computed from and points into.
  Report surveyed_;
  TaskSurvey survey_;
  TaskHistory history_;
  Plan plan_;
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_ADMIN_TASK_MONITOR_H_
