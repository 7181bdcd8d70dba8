// Keeps placements as they are wished for: ends moves that are through, and begins the next ones.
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
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/reconciler.h"
#include "server/replication/replica_host.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// How the cluster looks from where the meta group is led. Constant; any thread.
struct ReconcileReport {
  std::shared_ptr<const ClusterView> view;  // never null
  // Of all nodes of the view, with their disks and the sizes of their replicas.
  NodeSights sights;
  // Never null.
  std::shared_ptr<const std::vector<BlockedPartition>> held_up;
};

// It works on the node that leads the meta group. Everywhere else it tells that one what it must
// know: which moves are through, which replicas are damaged, and how large all are. That is told
// again and again; nothing need be remembered when the leader changes.
//
// Owned by Membership. Control loop, but for what says otherwise.
class PlacementController {
 public:
  // All outlive it.
  struct Parts {
    ReplicaHost* host;
    const PublishedView* view;
    const Liveness* liveness;
    const MetaClient* meta;
    const DiskGauge* gauge = nullptr;  // null: sizes are not told
  };

  PlacementController(const Runtime& runtime, const Parts& parts, const MembershipTiming& timing)
      : clock_(runtime.clock),
        control_(runtime.workers[0]),
        parts_(parts),
        timing_(timing),
        started_(clock_->Now()),
        held_up_(runtime.metrics->GetGauge({.name = "quorate_partitions_held_up",
                                            .help = "Partitions whose replicas cannot be repaired "
                                                    "now; reported by the node that leads "
                                                    "the meta group, 0 elsewhere."})),
        looks_(runtime.metrics->GetCounter(
            {.name = "quorate_reconciler_looks_total",
             .help = "Looks at all partitions, for what has to move; at rest there are none."})) {}

  // What is under way ends by itself.
  void Stop() { stopped_ = true; }

  // Any thread. The replicas of a group led here are those that its placement wishes for.
  void OnSettled(GroupId group, uint64_t placement_epoch, const std::vector<ReplicaId>& voters);
  // The same, told by another node.
  void FinishMove(const internal::v1::MembershipSettled& settled);

  // About as often as heartbeats are sent.
  void ReportDamage();
  void OnDamageReport(const internal::v1::Envelope& envelope);
  // What an earlier life said of its replicas says nothing of what this one found.
  void OnHeartbeat(const internal::v1::Envelope& envelope);
  void Reconcile();

  // Any thread. About a heartbeat old. Null where the meta group is not led, and before the first.
  [[nodiscard]] std::shared_ptr<const ReconcileReport> NewestLook() const {
    const MutexLock lock(&mutex_);
    return newest_;
  }

 private:
  // What another node said last of damaged replicas, and when.
  struct Damage {
    std::set<uint64_t> incarnations;
    std::set<uint64_t> silent;
    bool complete = false;
    uint64_t boot = 0;
    MonotonicTime heard;
  };

  static constexpr size_t kFinishingMax = 256;

  // What a look at the cluster rested on, and what it found held up.
  struct Look {
    std::shared_ptr<const ClusterView> view;
    NodeSights sights;
    MonotonicTime at;
    bool disks_are_tight = false;
    std::shared_ptr<const std::vector<BlockedPartition>> held_up =
        std::make_shared<const std::vector<BlockedPartition>>();
  };

  [[nodiscard]] NodeSights Sights(const ClusterView& view);
  [[nodiscard]] bool AwaitsSizes(const ClusterView& view, const NodeSights& sights) const;
  [[nodiscard]] bool WouldFindTheSame(const ClusterView* view, const NodeSights& sights) const;
  void LookAt(std::shared_ptr<const ClusterView> view, const NodeSights& sights);
  void Publish(std::shared_ptr<const ReconcileReport> look);
  // Told when it changes.
  void HoldUp(std::vector<BlockedPartition> held_up);

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  const MembershipTiming timing_;
  const MonotonicTime started_;
  bool stopped_ = false;
  std::map<NodeId, Damage> damage_;
  KnownSizes sizes_;
  // This node's, as last told, and to whom.
  std::shared_ptr<const ReplicaBytes> sizes_told_;
  NodeId sizes_told_to_;
  std::optional<MonotonicTime> led_since_;
  std::optional<MonotonicTime> led_until_;
  // Groups whose move is being finished.
  std::set<uint64_t> finishing_;
  // Steps of the reconciler that are proposed. The next ones wait for them: they would be the same.
  size_t steps_pending_ = 0;
  // The last one. While nothing of it changes the next one would find the same: at rest nobody
  // looks at all partitions twice a second.
  Look looked_;
  bool nothing_to_do_ = false;
  Gauge& held_up_;
  Counter& looks_;
  mutable Mutex mutex_;
  std::shared_ptr<const ReconcileReport> newest_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_PLACEMENT_CONTROLLER_H_
