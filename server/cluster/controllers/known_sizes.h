// How large replicas are, as the node that leads the meta group is told.
#ifndef SERVER_CLUSTER_CONTROLLERS_KNOWN_SIZES_H_
#define SERVER_CLUSTER_CONTROLLERS_KNOWN_SIZES_H_

#include <cstdint>
#include <map>
#include <memory>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/state/node_conditions.h"
#include "server/runtime/runtime.h"

namespace quorate {

// For a message.
[[nodiscard]] internal::v1::ReplicaSizes SizesToTell(const ReplicaBytes& sizes);
[[nodiscard]] ReplicaBytes SizesTold(const internal::v1::ReplicaSizes& sizes);

// What a node told stays until it tells more. Owned by the PlacementController; control loop.
class KnownSizes {
 public:
  void Told(NodeId node, const internal::v1::ReplicaSizes& sizes);
  // The move ends now. Its newcomers are no longer on their way by the cluster state, and not yet
  // there by what their nodes measured last: without this their room would be given twice.
  void Arrives(const kv::v1::PartitionPlacement& move, uint64_t bytes, MonotonicTime now);
  // To those nodes that are in it.
  void AddTo(MonotonicTime now, NodeSights* sights);

 private:
  struct Arrival {
    NodeId node;
    uint64_t bytes = 0;
    MonotonicTime at;
  };

  std::map<NodeId, std::shared_ptr<const ReplicaBytes>> told_;
  std::map<uint64_t /*incarnation*/, Arrival> arrivals_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_CONTROLLERS_KNOWN_SIZES_H_
