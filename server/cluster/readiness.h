#ifndef SERVER_CLUSTER_READINESS_H_
#define SERVER_CLUSTER_READINESS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/callback.h"
#include "common/mutex.h"
#include "common/periodic_task.h"
#include "server/cluster/node_readiness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

class MetaClient;
class PeerRoutes;

// Decides whether the node is ready, and explains why not. A ready node is a member with the
// cluster's state and a healthy store, is not stopping, has seen a leader for each replica since it
// started, has caught up, waits for no upgrade of another node, and has not lost contact with the
// cluster. Leaders and catching up are latched: later lag, elections and new keyspaces do not make
// the node unready. Contact is lost when most replicas have had no leader, or no peer has heard the
// node, for kContactLostAfter. Nothing in a cluster may wait for readiness. Thread-safe.
class Readiness {
 public:
  // About ten elections. A node that still has no leaders by then cannot reach a majority.
  static constexpr Duration kContactLostAfter = std::chrono::seconds(10);
  // Limits how often the replicas are scanned, since there may be thousands.
  static constexpr Duration kScanInterval = std::chrono::seconds(1);
  // A voter has caught up once it applies its leader's index within this time, as in kvctl health.
  static constexpr Duration kCatchUpWithin = std::chrono::seconds(1);
  static constexpr Duration kCatchUpInterval = std::chrono::milliseconds(100);
  static constexpr Duration kAskTimeout = std::chrono::seconds(2);
  // So many voters are compared with their leaders at a time.
  static constexpr size_t kTargetsMax = 1024;

  // As ReadIndexClient::Ask.
  using AskIndex = std::function<void(NodeId, GroupId, MonotonicTime until, Callback<uint64_t>)>;

  // These must outlive this object.
  struct Parts {
    const Clock* clock;
    const ReplicaHost* host;
    const PublishedView* view;
    const MetaClient* meta = nullptr;    // if null, divergence from peers is not checked
    const PeerRoutes* routes = nullptr;  // if null, the peers are taken to hear this node
  };

  explicit Readiness(const Parts& parts) : parts_(parts) {}

  // Compares the local voters with their leaders until all have caught up. Call it once. The loop
  // must run no task, and `ask` no callback, after this object is destroyed.
  void Start(Executor* loop, AskIndex ask);

  [[nodiscard]] NodeReadiness Get() const;
  // Reports only problems that need a restart, for supervisors that restart unhealthy processes.
  [[nodiscard]] NodeReadiness Health() const;

 private:
  using Cause = NodeReadiness::Cause;
  // What a voter must apply, and by when.
  struct Target {
    uint64_t index = UINT64_MAX;  // until the leader has answered
    MonotonicTime until = MonotonicTime::max();
  };

  [[nodiscard]] std::optional<Cause> StoreFailure() const;
  // Returns nullopt once every local replica has had a leader.
  [[nodiscard]] std::optional<Cause> WaitingFor(const ClusterView& view) const;
  [[nodiscard]] std::optional<Cause> CatchingUp(const ClusterView& view) const;
  [[nodiscard]] std::optional<Cause> LostContact() const;
  // Returns nullopt once no earlier node at this one's address has a replica.
  [[nodiscard]] std::optional<Cause> Predecessor(const ClusterView& view,
                                                 const kv::v1::Node& own) const;
  // Returns the groups whose local voter has not caught up yet. Once empty, it stays so.
  [[nodiscard]] std::vector<GroupId> VotersBehind(const ClusterView& view) const;
  // Returns whether all have caught up.
  bool CompareWithLeaders(const AskIndex& ask);
  void OnIndex(GroupId group, const absl::StatusOr<uint64_t>& index);

  const Parts parts_;
  mutable Mutex mutex_;
  mutable bool led_once_ ABSL_GUARDED_BY(mutex_) = false;
  mutable bool all_caught_up_ ABSL_GUARDED_BY(mutex_) = false;
  mutable bool is_rebuilt_ ABSL_GUARDED_BY(mutex_) = false;
  std::set<GroupId> caught_up_ ABSL_GUARDED_BY(mutex_);
  std::map<GroupId, Target> targets_ ABSL_GUARDED_BY(mutex_);
  mutable std::optional<MonotonicTime> next_poll_ ABSL_GUARDED_BY(mutex_);
  // When most local replicas became leaderless, or the node unheard.
  mutable std::optional<MonotonicTime> leaderless_since_ ABSL_GUARDED_BY(mutex_);
  mutable bool is_only_unheard_ ABSL_GUARDED_BY(mutex_) = false;
  PeriodicTask comparing_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_READINESS_H_
