#ifndef SERVER_CLUSTER_CONTROLLERS_PLACEMENT_CONTROLLER_H_
#define SERVER_CLUSTER_CONTROLLERS_PLACEMENT_CONTROLLER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "common/mutex.h"
#include "internal/v1/cluster_state.pb.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/controllers/disk_gauge.h"
#include "server/cluster/controllers/known_sizes.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/planning/node_timers.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// The meta leader's picture of the cluster. Immutable and thread-safe.
struct ReconcileReport {
  std::shared_ptr<const ClusterView> view;  // never null
  // Covers every node in the view, including its disk usage and replica sizes.
  NodeObservations observed;
  // Never null.
  std::shared_ptr<const std::vector<BlockedPartition>> blocked;
  uint64_t passes = 0;          // grows whenever the reconciler has planned again
  bool awaits_upgrade = false;  // the plan is not carried out until the upgrade is complete
};

// On the meta leader, runs the reconciler, starts replica moves and finishes completed ones. On
// other nodes, reports completed moves, damaged replicas and replica sizes to that leader. Reports
// are repeated, so a new leader needs no state from the old one.
//
// Owned by Membership. Runs on the control loop unless a method says otherwise.
class PlacementController {
 public:
  // These must outlive this object.
  struct Parts {
    ReplicaHost* host;
    const PublishedView* view;
    const Liveness* liveness;
    const MetaClient* meta;
    const DiskGauge* gauge = nullptr;  // if null, replica sizes are not reported
  };

  PlacementController(const Runtime& runtime, const Parts& parts, const MembershipTiming& timing)
      : clock_(runtime.clock),
        control_(runtime.workers[0]),
        parts_(parts),
        timing_(timing),
        started_(clock_->Now()),
        blocked_(runtime.metrics->GetGauge({.name = "quorate_partitions_held_up",
                                            .help = "Partitions whose replicas cannot be repaired "
                                                    "now; reported by the node that leads "
                                                    "the meta group, 0 elsewhere."})),
        passes_(runtime.metrics->GetCounter(
            {.name = "quorate_reconciler_looks_total",
             .help = "Reconciler passes over all partitions; an idle cluster has none."})) {}

  // Proposals in flight are left to finish.
  void Stop() { stopped_ = true; }

  // Reports that a group led by this node has reached its target placement. Thread-safe.
  void OnSettled(GroupId group, uint64_t placement_epoch, const std::vector<ReplicaId>& voters);
  // Handles such a report on the meta leader.
  void FinishMove(const internal::v1::MembershipSettled& settled);

  // Call about once per heartbeat interval.
  void ReportDamage();
  void OnDamageReport(const internal::v1::Envelope& envelope);
  // Discards the sender's damage report if the sender has restarted since.
  void OnHeartbeat(const internal::v1::Envelope& envelope);
  void Reconcile();

  // The report is about one heartbeat old. It is null unless this node leads the meta group and has
  // planned at least once. Thread-safe.
  [[nodiscard]] std::shared_ptr<const ReconcileReport> LatestReport() const {
    const MutexLock lock(&mutex_);
    return newest_;
  }

 private:
  // A peer's latest damage report.
  struct Damage {
    std::set<uint64_t> incarnations;
    std::set<uint64_t> silent;
    std::set<uint64_t> without_room;
    std::set<uint64_t> filled;
    bool complete = false;
    uint64_t boot = 0;
    MonotonicTime heard;
  };

  static constexpr size_t kFinishingMax = 256;

  // The inputs and results of one planning pass.
  struct Pass {
    std::shared_ptr<const ClusterView> view;
    NodeObservations observed;
    MonotonicTime at;
    uint64_t number = 0;
    bool disks_are_tight = false;
    bool awaits_upgrade = false;
    std::shared_ptr<const std::vector<BlockedPartition>> blocked =
        std::make_shared<const std::vector<BlockedPartition>>();
  };

  [[nodiscard]] std::set<uint64_t> FilledReadReplicas() const;
  [[nodiscard]] NodeObservations Observe(const ClusterView& view);
  [[nodiscard]] bool AwaitsSizes(const ClusterView& view, const NodeObservations& observed) const;
  [[nodiscard]] bool CanSkipPass(const ClusterView* view, const NodeObservations& observed) const;
  void RunPass(std::shared_ptr<const ClusterView> view, const NodeObservations& observed);
  void Publish(std::shared_ptr<const ReconcileReport> report);
  // Stores the blocked partitions and logs any change.
  void MarkBlocked(std::vector<BlockedPartition> blocked);

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  const MembershipTiming timing_;
  const MonotonicTime started_;
  bool stopped_ = false;
  std::map<NodeId, Damage> damage_;
  KnownSizes sizes_;
  NodeTimers timers_;
  // The local replica sizes that were last reported, and their recipient.
  std::shared_ptr<const ReplicaBytes> sizes_sent_;
  NodeId sizes_sent_to_;
  std::optional<MonotonicTime> led_since_;
  std::optional<MonotonicTime> led_until_;
  // Groups whose move is being finished.
  std::set<uint64_t> finishing_;
  // Counts proposed steps. Planning waits for them, because it would only produce them again.
  size_t steps_pending_ = 0;
  // The last pass. Planning is skipped while its inputs are unchanged, so that an idle cluster does
  // not scan all partitions twice a second.
  Pass last_pass_;
  bool nothing_to_do_ = false;
  Gauge& blocked_;
  Counter& passes_;
  mutable Mutex mutex_;
  std::shared_ptr<const ReconcileReport> newest_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_PLACEMENT_CONTROLLER_H_
