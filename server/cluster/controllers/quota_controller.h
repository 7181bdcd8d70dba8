// Finds out which keyspaces hold more than their quota, and has the cluster state say so.
#ifndef SERVER_CLUSTER_CONTROLLERS_QUOTA_CONTROLLER_H_
#define SERVER_CLUSTER_CONTROLLERS_QUOTA_CONTROLLER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/controllers/stored_bytes_counter.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Each node counts its replicas of such keyspaces, and tells the one that leads the meta group
// again and again. There a partition counts as the middle one of its replicas on nodes that are
// alive, since one may be stuck, and as empty where it has none. Until all that is told a keyspace
// can become full, but not cease to be.
//
// Owned by Membership. Control loop, but for what says otherwise.
class QuotaController {
 public:
  // All outlive it.
  struct Parts {
    const Liveness* liveness;
    const MetaClient* meta;
    const DataStore* data;
  };

  QuotaController(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), parts_(parts), count_(runtime, parts.data) {}

  // About as often as heartbeats are sent.
  void Tick(const ClusterView& view);
  void OnReport(const internal::v1::Envelope& envelope);

  // Any thread. Nothing: the meta group is not led here, or not all is told yet.
  [[nodiscard]] std::optional<uint64_t> StoredBytes(uint64_t keyspace_id) const
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Sum {
    uint64_t bytes = 0;
    bool complete = true;
  };

  [[nodiscard]] Sum SumOf(const kv::v1::Keyspace& keyspace) const;
  void Judge(const ClusterView& view);
  void Publish(std::map<uint64_t, uint64_t> stored) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  const Parts parts_;
  StoredBytesCounter count_;
  MonotonicTime next_look_{};
  std::map<NodeId, ReplicaBytes> told_;  // empty where the meta group is not led
  std::atomic<bool> proposing_{false};
  mutable Mutex mutex_;
  std::map<uint64_t, uint64_t> stored_ ABSL_GUARDED_BY(mutex_);  // by keyspace id
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_QUOTA_CONTROLLER_H_
