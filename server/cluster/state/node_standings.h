// How each node stands: what is wanted of it, and how it looks from where the meta group is led.
#ifndef SERVER_CLUSTER_STATE_NODE_STANDINGS_H_
#define SERVER_CLUSTER_STATE_NODE_STANDINGS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "absl/container/flat_hash_map.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// What replicas take of their node's disk, roughly, by incarnation.
using ReplicaBytes = absl::flat_hash_map<uint64_t, uint64_t>;

// What a node said last of the volume of its data.
struct DiskSight {
  uint64_t total_bytes = 0;  // 0: unknown
  uint64_t free_bytes = 0;
  // A store has failed, and takes no writes until the node's next start.
  bool failed = false;

  friend bool operator==(const DiskSight&, const DiskSight&) = default;
};

// How a node looks from here. A hint: a step taken on a wrong one is slow, never unsafe.
struct NodeSight {
  bool alive = false;
  // Silent for so long that nothing should wait for it.
  bool gone = false;
  // Incarnations there that are damaged; and those of them that take no part in their group any
  // more, while of the others some value cannot be read.
  std::set<uint64_t> damaged{};
  std::set<uint64_t> silent{};
  // It has said so lately, of all its replicas: those not in `damaged` are sound.
  bool reported = false;
  DiskSight disk{};
  // Some seconds old. Null: it has not told.
  std::shared_ptr<const ReplicaBytes> sizes{};

  friend bool operator==(const NodeSight&, const NodeSight&) = default;
};
// One that is not in it is neither alive nor gone.
using NodeSights = std::map<NodeId, NodeSight>;

// Both, found at once: made for one look at all partitions. `sights` outlives it; any thread.
class NodeStandings {
 public:
  NodeStandings(const internal::v1::ClusterState& state, const NodeSights& sights);

  [[nodiscard]] const NodeSight& SightOf(NodeId node) const { return *Of(node).sight; }
  [[nodiscard]] const NodeSight& SightOf(const kv::v1::ReplicaRef& replica) const {
    return SightOf(NodeId(replica.node_id()));
  }
  // What it has shall go. So it is with one that was removed.
  [[nodiscard]] bool IsDrained(const kv::v1::ReplicaRef& replica) const {
    return Of(NodeId(replica.node_id())).drained;
  }
  [[nodiscard]] bool IsRemoved(const kv::v1::ReplicaRef& replica) const {
    return Of(NodeId(replica.node_id())).removed;
  }

  // Nothing: its node has not told.
  [[nodiscard]] std::optional<uint64_t> BytesOf(const kv::v1::ReplicaRef& replica) const;

  // How many nodes could take a replica now, beside these ones.
  [[nodiscard]] size_t CountFreeFor(
      const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) const;

  [[nodiscard]] bool IsDamaged(const kv::v1::ReplicaRef& replica) const {
    return SightOf(replica).damaged.contains(replica.incarnation());
  }
  // As far as is known.
  [[nodiscard]] bool IsFit(const kv::v1::ReplicaRef& replica) const {
    return SightOf(replica).alive && !IsDamaged(replica);
  }
  // Its node has looked, and found all of it.
  [[nodiscard]] bool IsSound(const kv::v1::ReplicaRef& replica) const {
    return IsFit(replica) && SightOf(replica).reported;
  }
  // Takes part in its group, though some value may be damaged.
  [[nodiscard]] bool Votes(const kv::v1::ReplicaRef& replica) const {
    return SightOf(replica).alive && !SightOf(replica).silent.contains(replica.incarnation());
  }

 private:
  struct Standing {
    const NodeSight* sight = nullptr;  // never null
    bool drained = false;
    bool removed = false;
  };

  [[nodiscard]] const Standing& Of(NodeId node) const;

  absl::flat_hash_map<NodeId, Standing> nodes_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_NODE_STANDINGS_H_
