#ifndef SERVER_CLUSTER_PLANNING_NODE_CONDITIONS_H_
#define SERVER_CLUSTER_PLANNING_NODE_CONDITIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/state/reported_disk.h"

namespace quorate {

// The approximate disk usage of replicas, by incarnation.
using ReplicaBytes = absl::flat_hash_map<uint64_t, uint64_t>;

// The meta leader's knowledge of a node. Acting on a wrong observation is slow but never unsafe.
struct NodeObservation {
  bool alive = false;
  // The node has been silent for so long that nothing should wait for it.
  bool gone = false;
  // The incarnations of its damaged replicas. Those also in `silent` no longer take part in their
  // groups; the others only have an unreadable value.
  std::set<uint64_t> damaged{};
  std::set<uint64_t> silent{};
  // Those that are not damaged, but need a snapshot for which its disk has no room.
  std::set<uint64_t> without_room{};
  // Its read replicas that have their data.
  std::set<uint64_t> filled{};
  // The node recently reported on all its replicas, so those not in `damaged` are healthy.
  bool reported = false;
  ReportedDisk disk{};
  // A few seconds old, or null if the node has not reported them.
  std::shared_ptr<const ReplicaBytes> sizes{};
  // The sizes of replicas that arrived so recently that `disk` and `sizes` may not include them.
  std::map<uint64_t /*incarnation*/, uint64_t> arrived{};
  // NodeTimers sets these three.
  bool changed_lately = false;  // it came or went, so balancing waits
  bool replaced = false;        // it has been unavailable for so long that its replicas must leave
  bool sheds = false;           // its disk is too full, and nothing has left it lately

  // Returns whether its replicas can work. A node with a failed store only sends heartbeats.
  [[nodiscard]] bool IsAvailable() const { return alive && !disk.failed; }
  // Returns whether its disk has stopped copies, and perhaps more.
  [[nodiscard]] bool IsShortOfSpace() const {
    return IsAvailable() && disk.state.level != DiskLevel::kHasRoom && disk.state.lasting;
  }
  // Nothing should be placed on a lost node, or wait for it.
  [[nodiscard]] bool IsLost() const { return gone || disk.failed; }

  friend bool operator==(const NodeObservation&, const NodeObservation&) = default;
};
// A node that is absent from the map is neither alive nor gone.
using NodeObservations = std::map<NodeId, NodeObservation>;

// Combines each node's observation with its drained and removed flags, for one planning pass. The
// state and the observations must outlive this object. Thread-safe.
class NodeConditions {
 public:
  NodeConditions(const internal::v1::ClusterState& state, const NodeObservations& observed);

  [[nodiscard]] const internal::v1::ClusterState& state() const { return state_; }
  [[nodiscard]] const NodeObservation& ObservationOf(NodeId node) const { return *Of(node).seen; }
  [[nodiscard]] const NodeObservation& ObservationOf(const kv::v1::ReplicaRef& replica) const {
    return ObservationOf(NodeId(replica.node_id()));
  }
  // Removed and replaced nodes count as drained too.
  [[nodiscard]] bool IsDrained(const kv::v1::ReplicaRef& replica) const {
    return IsDrained(NodeId(replica.node_id()));
  }
  [[nodiscard]] bool IsDrained(NodeId node) const { return Of(node).drained; }
  [[nodiscard]] bool IsRemoved(const kv::v1::ReplicaRef& replica) const {
    return Of(NodeId(replica.node_id())).removed;
  }

  // Returns nullopt if the replica's node has not reported its size.
  [[nodiscard]] std::optional<uint64_t> BytesOf(const kv::v1::ReplicaRef& replica) const;

  // Returns the size of the partition's largest known replica.
  [[nodiscard]] uint64_t BytesOf(const kv::v1::PartitionPlacement& placement) const;

  [[nodiscard]] std::string_view RegionOf(NodeId node) const { return Of(node).region; }
  [[nodiscard]] std::string_view RegionOf(const kv::v1::ReplicaRef& replica) const {
    return RegionOf(NodeId(replica.node_id()));
  }
  // Returns whether a keyspace with this policy may have a voter, an owner or a hint on the node.
  [[nodiscard]] bool IsInRegions(NodeId node, const kv::v1::KeyspacePolicy& policy) const;

  // Returns the available, undrained nodes of the policy's regions that hold none of `replicas`.
  // Ignores disk space.
  [[nodiscard]] std::set<NodeId> FreeFor(
      const kv::v1::KeyspacePolicy& policy,
      const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) const;

  [[nodiscard]] bool IsDamaged(const kv::v1::ReplicaRef& replica) const {
    return ObservationOf(replica).damaged.contains(replica.incarnation());
  }
  // Returns whether the replica is available and not known to be damaged.
  [[nodiscard]] bool IsFit(const kv::v1::ReplicaRef& replica) const {
    return ObservationOf(replica).IsAvailable() && !IsDamaged(replica);
  }
  // Like IsFit, but also requires a recent report from the node that confirms it.
  [[nodiscard]] bool IsSound(const kv::v1::ReplicaRef& replica) const {
    return IsFit(replica) && ObservationOf(replica).reported;
  }
  [[nodiscard]] bool IsFilled(const kv::v1::ReplicaRef& read_replica) const {
    return ObservationOf(read_replica).filled.contains(read_replica.incarnation());
  }
  // Returns whether the replica takes part in its group, even if some value is damaged.
  [[nodiscard]] bool Votes(const kv::v1::ReplicaRef& replica) const {
    return ObservationOf(replica).IsAvailable() &&
           !ObservationOf(replica).silent.contains(replica.incarnation());
  }
  // Returns whether `test`, such as IsFit, holds for a majority of the current replicas.
  [[nodiscard]] bool HasMajority(const kv::v1::PartitionPlacement& placement,
                                 bool (NodeConditions::*test)(const kv::v1::ReplicaRef&)
                                     const) const;

 private:
  struct Condition {
    const NodeObservation* seen = nullptr;  // never null
    bool drained = false;
    bool removed = false;
    std::string_view region{};
  };

  [[nodiscard]] const Condition& Of(NodeId node) const;

  const internal::v1::ClusterState& state_;
  absl::flat_hash_map<NodeId, Condition> nodes_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_NODE_CONDITIONS_H_
