// Measures the node's disk, and what its replicas take of it.
#ifndef SERVER_CLUSTER_CONTROLLERS_DISK_GAUGE_H_
#define SERVER_CLUSTER_CONTROLLERS_DISK_GAUGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/node_conditions.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"
#include "server/runtime/volume.h"

namespace quorate {

// The measuring is done on the background loop, one at a time; who asks gets the last figures. The
// volume is measured with each heartbeat, replicas seldom: there may be thousands. Free bytes are
// never older than sizes, so what a replica is told to take is missing from them.
//
// All disks, this node's too, are found in Liveness, and heartbeats tell it from there.
//
// Owned by Membership. Control loop.
class DiskGauge {
 public:
  // What is measured.
  struct Disk {
    std::string folder{};
    // Called on the background loop. Empty: nothing is measured.
    std::function<uint64_t(ReplicaId)> bytes_of{};
  };
  // All outlive it.
  struct Parts {
    const ReplicaHost* host;
    const PublishedView* view;
    Liveness* liveness;
  };

  DiskGauge(const Runtime& runtime, const Parts& parts, Disk disk)
      : clock_(runtime.clock),
        control_(runtime.workers[0]),
        background_(runtime.background),
        env_(runtime.env),
        parts_(parts),
        disk_(std::move(disk)) {}

  // Before each round of heartbeats.
  void Tick();
  // Another node's.
  void OnHeartbeat(const internal::v1::Envelope& envelope) const;

  // Another object with each measurement. Null before the first.
  [[nodiscard]] const std::shared_ptr<const ReplicaBytes>& sizes() const { return sizes_; }

 private:
  [[nodiscard]] bool SizesAreDue(const ClusterView& view) const;
  // Background loop.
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
  uint64_t data_bytes_ = 0;  // measured together with sizes_
  std::shared_ptr<const ReplicaBytes> sizes_;
  // When that began, and by which state.
  MonotonicTime sizes_at_;
  uint64_t sizes_epoch_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_DISK_GAUGE_H_
