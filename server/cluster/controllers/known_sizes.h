#ifndef SERVER_CLUSTER_CONTROLLERS_KNOWN_SIZES_H_
#define SERVER_CLUSTER_CONTROLLERS_KNOWN_SIZES_H_

#include <cstdint>
#include <map>
#include <memory>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/runtime/runtime.h"

namespace quorate {

[[nodiscard]] internal::v1::ReplicaSizes EncodeReplicaSizes(const ReplicaBytes& sizes);
[[nodiscard]] ReplicaBytes DecodeReplicaSizes(const internal::v1::ReplicaSizes& sizes);

// The replica sizes that nodes have reported to the meta leader. A node's report is kept until its
// next one. Owned by the PlacementController; control loop only.
class KnownSizes {
 public:
  void OnReport(NodeId node, const internal::v1::ReplicaSizes& sizes);
  // Records that a move is finishing. Its new replicas are no longer pending in the cluster state,
  // but are not yet in their nodes' reports. Without this their space would be allocated twice.
  void RecordArrival(const kv::v1::PartitionPlacement& move, uint64_t bytes, MonotonicTime now);
  // Adds the known sizes to the nodes that are already in the map.
  void AddTo(MonotonicTime now, NodeObservations* observed);

 private:
  struct Arrival {
    NodeId node;
    uint64_t bytes = 0;
    MonotonicTime at;
  };

  std::map<NodeId, std::shared_ptr<const ReplicaBytes>> reported_;
  std::map<uint64_t /*incarnation*/, Arrival> arrivals_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_KNOWN_SIZES_H_
