// Watches the cluster's long changes, so that what is stuck shows when nobody asks, too.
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

// It works on the node that leads the meta group, from what the steward saw last, and changes
// nothing. Times begin anew with each leader.
//
// Owned by the node. Control loop.
class TaskMonitor {
 public:
  // All outlive it.
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    const Membership* membership = nullptr;
    const PolicyChanger* policies = nullptr;
    MetricsRegistry* metrics = nullptr;
  };

  explicit TaskMonitor(const Parts& parts);

  // Goes on for as long as the loop runs.
  void Start();
  // Nothing: the meta group is not led here, or only just.
  [[nodiscard]] std::optional<kv::v1::ListTasksResponse> List();
  // Of a group of `view`, which may be newer than the steward's: who has just moved a replica sees
  // that. All who ask during one look share one plan. Nothing: as List.
  [[nodiscard]] std::optional<kv::v1::ExplainPartitionResponse> Explain(
      const std::shared_ptr<const ClusterView>& view, uint64_t group_id);

 private:
  struct Figures {
    kv::v1::TaskKind kind;
    Gauge* open;
    Gauge* stuck;
  };

  struct Plan {
    std::shared_ptr<const ClusterView> view{};  // `mendings` point into it
    std::shared_ptr<const ReconcileReport> look{};
    std::vector<Replacement> mendings{};
  };

  // Sets the metrics. Nothing: as List.
  std::optional<std::vector<kv::v1::Task>> Look();
  void Tell(const std::vector<kv::v1::Task>& tasks);

  const Parts parts_;
  std::vector<Figures> figures_;
  // What `survey_` is of, and points into.
  std::shared_ptr<const ReconcileReport> surveyed_;
  TaskSurvey survey_;
  TaskHistory ledger_;
  Plan plan_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_TASK_MONITOR_H_
