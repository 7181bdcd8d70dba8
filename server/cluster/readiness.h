#ifndef SERVER_CLUSTER_READINESS_H_
#define SERVER_CLUSTER_READINESS_H_

#include <optional>

#include "common/mutex.h"
#include "server/cluster/node_readiness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

class MetaClient;
class PeerRoutes;

// Decides whether the node is ready, and explains why not. A ready node is a member with the
// cluster's state and a healthy store, is not stopping, has seen a leader for each replica since it
// started, waits for no upgrade of another node, and has not lost contact with the cluster. The
// leader condition is latched: later elections and new keyspaces do not make the node unready, and
// their requests fail with NO_LEADER. Contact is lost when most replicas have had no leader, or no
// peer has heard the node, for kContactLostAfter. Thread-safe.
class Readiness {
 public:
  // About ten elections. A node that still has no leaders by then cannot reach a majority.
  static constexpr Duration kContactLostAfter = std::chrono::seconds(10);
  // Limits how often the replicas are scanned, since there may be thousands.
  static constexpr Duration kScanInterval = std::chrono::seconds(1);

  // These must outlive this object.
  struct Parts {
    const Clock* clock;
    const ReplicaHost* host;
    const PublishedView* view;
    const MetaClient* meta = nullptr;    // if null, divergence from peers is not checked
    const PeerRoutes* routes = nullptr;  // if null, the peers are taken to hear this node
  };

  explicit Readiness(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] NodeReadiness Get() const;
  // Reports only problems that need a restart, for supervisors that restart unhealthy processes.
  [[nodiscard]] NodeReadiness Health() const;

 private:
  using Cause = NodeReadiness::Cause;

  [[nodiscard]] std::optional<Cause> StoreFailure() const;
  // Returns nullopt once every local replica has had a leader.
  [[nodiscard]] std::optional<Cause> WaitingFor(const ClusterView& view) const;
  [[nodiscard]] std::optional<Cause> LostContact() const;

  const Parts parts_;
  mutable Mutex mutex_;
  mutable bool led_once_ ABSL_GUARDED_BY(mutex_) = false;
  mutable std::optional<MonotonicTime> next_poll_ ABSL_GUARDED_BY(mutex_);
  // When most local replicas became leaderless, or the node unheard.
  mutable std::optional<MonotonicTime> leaderless_since_ ABSL_GUARDED_BY(mutex_);
  mutable bool is_only_unheard_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_READINESS_H_
