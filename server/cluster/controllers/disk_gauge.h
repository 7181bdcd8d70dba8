#ifndef SERVER_CLUSTER_CONTROLLERS_DISK_GAUGE_H_
#define SERVER_CLUSTER_CONTROLLERS_DISK_GAUGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"
#include "server/runtime/volume.h"
#include "server/storage/disk_space.h"

namespace quorate {

// Measures this node's disk and the sizes of its replicas on the background loop, one measurement
// at a time, and caches the result. The volume is measured at every heartbeat, the replicas
// (possibly thousands) less often. Free space is never older than the sizes, so it already accounts
// for them. Every node's disk usage is stored in Liveness, where outgoing heartbeats read this
// node's.
//
// Owned by Membership; control loop only.
class DiskGauge {
 public:
  struct Disk {
    std::string folder{};
    // Called on the background loop. If empty, nothing is measured.
    std::function<uint64_t(ReplicaId)> bytes_of{};
    std::function<uint64_t(ReplicaId)> change_bytes_of{};  // of its kept changes; may be empty
  };
  // These must outlive this object.
  struct Parts {
    const ReplicaHost* host;
    const PublishedView* view;
    Liveness* liveness;
    DiskSpace* space;  // may be null
  };

  DiskGauge(const Runtime& runtime, const Parts& parts, Disk disk)
      : clock_(runtime.clock),
        control_(runtime.workers[0]),
        background_(runtime.background),
        env_(runtime.env),
        parts_(parts),
        disk_(std::move(disk)) {}

  // Call before each round of heartbeats.
  void Tick();
  // Records the sender's disk usage.
  void OnHeartbeat(const internal::v1::Envelope& envelope) const;

  // Each measurement yields a new object. Returns null before the first.
  [[nodiscard]] const std::shared_ptr<const ReplicaBytes>& sizes() const { return sizes_; }
  // See NodeObservation.
  [[nodiscard]] const std::set<uint64_t>& without_room() const { return without_room_; }

 private:
  [[nodiscard]] bool SizesAreDue(const ClusterView& view) const;
  // These two run on the background loop.
  [[nodiscard]] uint64_t MeasureChanges(const ReplicaBytes& replicas) const;
  [[nodiscard]] std::shared_ptr<const ReplicaBytes> MeasureSizes(const ClusterView& view) const;
  void Publish(NodeId self) const;

  Clock* const clock_;
  Executor* const control_;
  Executor* const background_;
  const rocksdb::Env* const env_;
  const Parts parts_;
  const Disk disk_;
  bool measuring_ = false;
  VolumeSpace space_;
  std::set<uint64_t> without_room_;
  // These two are measured together with sizes_.
  uint64_t data_bytes_ = 0;
  uint64_t change_bytes_ = 0;
  std::shared_ptr<const ReplicaBytes> sizes_;
  // The start time and cluster epoch of the last size measurement.
  MonotonicTime sizes_at_;
  uint64_t sizes_epoch_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_DISK_GAUGE_H_
