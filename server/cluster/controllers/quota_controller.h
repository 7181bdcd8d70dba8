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

// Marks keyspaces that have reached their storage quota as full in the cluster state. Each node
// periodically reports the sizes of its replicas of keyspaces with a quota to the meta leader. A
// partition's size is the median over its live replicas, since one may be stuck, or zero if it has
// none. While reports are missing, a keyspace can be marked full but not unmarked. The dropped
// keyspaces of its name count while they are kept, or dropping and creating would evade the quota.
//
// Owned by Membership. Runs on the control loop unless a method says otherwise.
class QuotaController {
 public:
  // These must outlive this object.
  struct Parts {
    const Liveness* liveness;
    const MetaClient* meta;
    const DataStore* data;
  };

  QuotaController(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), parts_(parts), count_(runtime, parts.data) {}

  // Call about once per heartbeat interval.
  void Tick(const ClusterView& view);
  void OnReport(const internal::v1::Envelope& envelope);

  // Returns nullopt if this node is not the meta leader or reports are missing. Thread-safe.
  [[nodiscard]] std::optional<uint64_t> StoredBytes(uint64_t keyspace_id) const
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Sum {
    uint64_t bytes = 0;
    bool complete = true;
  };

  void AddSize(const kv::v1::Keyspace& keyspace, Sum* sum) const;
  void UpdateFullKeyspaces(const ClusterView& view);
  void Publish(std::map<uint64_t, uint64_t> stored) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  const Parts parts_;
  StoredBytesCounter count_;
  MonotonicTime next_poll_{};
  std::map<NodeId, ReplicaBytes> reported_;  // empty except on the meta leader
  std::atomic<bool> proposing_{false};
  mutable Mutex mutex_;
  std::map<uint64_t, uint64_t> stored_ ABSL_GUARDED_BY(mutex_);  // by keyspace id
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_QUOTA_CONTROLLER_H_
