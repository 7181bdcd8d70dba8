#ifndef SERVER_CLUSTER_CONTROLLERS_LOAD_GAUGE_H_
#define SERVER_CLUSTER_CONTROLLERS_LOAD_GAUGE_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/controllers/slow_node.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Compares this node's delays with those in its peers' heartbeats. It tells the Pressure how the
// peers fare, and the replicas which nodes are slow, full or drained of leaders.
//
// Membership owns it. Only Describe may be called outside the control loop.
class LoadGauge {
 public:
  // These must outlive this object.
  struct Parts {
    ReplicaHost* host;
    const PublishedView* view;
    const Liveness* liveness;
    LogWriter* log;  // if null, the disk is not probed
  };
  // Empty texts mean that all is well.
  struct Description {
    std::string slow_reason;
    std::string overloaded_queue;
  };

  LoadGauge(const Runtime& runtime, const Parts& parts);

  // Call before each round of heartbeats, after the DiskGauge.
  void Tick();
  void OnHeartbeat(const internal::v1::Envelope& envelope);
  [[nodiscard]] const internal::v1::LoadReport* report() const { return &own_; }
  [[nodiscard]] Description Describe() const;

 private:
  void Measure(MonotonicTime now);
  void CompareWithPeers(const ClusterView& view, MonotonicTime now);
  void Probe(MonotonicTime now);
  void PublishImpaired(const ClusterView& view);

  const Runtime runtime_;
  const Parts parts_;
  Gauge& slow_metric_;
  Gauge& disk_metric_;
  MetricFamily<Gauge>& overloaded_metric_;
  internal::v1::LoadReport own_;
  std::map<NodeId, internal::v1::LoadReport> peers_;
  SlowNode slow_;
  std::atomic<bool> probing_ = false;
  ImpairedNodes impaired_;
  std::optional<Pressure::Queue> overloaded_;  // lately
  MonotonicTime overloaded_until_;

  mutable Mutex mutex_;
  Description description_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_LOAD_GAUGE_H_
