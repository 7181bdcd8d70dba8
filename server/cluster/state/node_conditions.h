// How each node stands: what is wanted of it, and how it looks from where the meta group is led.
#ifndef SERVER_CLUSTER_STATE_NODE_CONDITIONS_H_
#define SERVER_CLUSTER_STATE_NODE_CONDITIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "absl/container/flat_hash_map.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/state/reported_disk.h"

namespace quorate {

// What replicas take of their node's disk, roughly, by incarnation.
using ReplicaBytes = absl::flat_hash_map<uint64_t, uint64_t>;

// How a node looks from here. A hint: a step taken on a wrong one is slow, never unsafe.
struct NodeObservation {
  bool alive = false;
  // Silent for so long that nothing should wait for it.
  bool gone = false;
  // Incarnations there that are damaged; and those of them that take no part in their group any
  // more, while of the others some value cannot be read.
  std::set<uint64_t> damaged{};
  std::set<uint64_t> silent{};
  // It has said so lately, of all its replicas: those not in `damaged` are sound.
  bool reported = false;
  ReportedDisk disk{};
  // Some seconds old. Null: it has not told.
  std::shared_ptr<const ReplicaBytes> sizes{};
  // What came there so lately that `disk` and `sizes` may not show it yet, and how large it is.
  std::map<uint64_t /*incarnation*/, uint64_t> arrived{};

  // Its replicas can take part in their groups: with a failed store a node is only heard.
  [[nodiscard]] bool IsThere() const { return alive && !disk.failed; }
  // Nothing should go there, or wait for it.
  [[nodiscard]] bool IsLost() const { return gone || disk.failed; }

  friend bool operator==(const NodeObservation&, const NodeObservation&) = default;
};
// One that is not in it is neither alive nor gone.
using NodeSights = std::map<NodeId, NodeObservation>;

// Both, found at once: made for one look at all partitions. `sights` outlives it; any thread.
class NodeConditions {
 public:
  NodeConditions(const internal::v1::ClusterState& state, const NodeSights& sights);

  [[nodiscard]] const NodeObservation& SightOf(NodeId node) const { return *Of(node).sight; }
  [[nodiscard]] const NodeObservation& SightOf(const kv::v1::ReplicaRef& replica) const {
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

  // Of one of its replicas: the largest that any is known to be.
  [[nodiscard]] uint64_t BytesOf(const kv::v1::PartitionPlacement& placement) const;

  // The nodes that could take a replica now, had they room, beside these ones.
  [[nodiscard]] std::set<NodeId> FreeFor(
      const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) const;

  [[nodiscard]] bool IsDamaged(const kv::v1::ReplicaRef& replica) const {
    return SightOf(replica).damaged.contains(replica.incarnation());
  }
  // As far as is known.
  [[nodiscard]] bool IsFit(const kv::v1::ReplicaRef& replica) const {
    return SightOf(replica).IsThere() && !IsDamaged(replica);
  }
  // Its node has looked, and found all of it.
  [[nodiscard]] bool IsSound(const kv::v1::ReplicaRef& replica) const {
    return IsFit(replica) && SightOf(replica).reported;
  }
  // Takes part in its group, though some value may be damaged.
  [[nodiscard]] bool Votes(const kv::v1::ReplicaRef& replica) const {
    return SightOf(replica).IsThere() && !SightOf(replica).silent.contains(replica.incarnation());
  }

 private:
  struct Standing {
    const NodeObservation* sight = nullptr;  // never null
    bool drained = false;
    bool removed = false;
  };

  [[nodiscard]] const Standing& Of(NodeId node) const;

  absl::flat_hash_map<NodeId, Standing> nodes_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_NODE_CONDITIONS_H_
