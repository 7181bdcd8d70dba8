// How much room the nodes' disks have for replicas, and how large those are. Pure.
#ifndef SERVER_CLUSTER_STATE_DISK_CAPACITIES_H_
#define SERVER_CLUSTER_STATE_DISK_CAPACITIES_H_

#include <cstdint>
#include <map>
#include <set>

#include "absl/container/flat_hash_map.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/node_conditions.h"
#include "server/placement/node_capacity.h"

namespace quorate {

// A replica of up to this size counts as empty: sizes are told no better than by blocks.
inline constexpr int64_t kEmptyReplicaBytes = 64 << 10;
// A node whose replicas take no more of its volume is not what fills it.
inline constexpr int64_t kGuestPercentMax = 1;
// For partitions in need. Without it all that a lost node held, each in half of what is left,
// would fill the other disks until their stores fail too.
inline constexpr int64_t kDiskPercentInNeedMax = 90;

// A node has room for what leaves its disk at most kDiskPercentMax full, together with all that is
// on its way there. What is not known stands in nobody's way: a disk then has room, and a replica
// is empty.
//
// A disk beyond that is a last resort for an empty replica; and for any, as long as the node stays
// a guest on its volume and leaves half of what is free. So a cluster on a laptop that is full of
// other things works like any other. Where no disk is known to have room, last resorts are as good
// as any place. A partition that lacks a replica, or has lost one with a node that was given up, is
// in need: for it a last resort reaches to half of what is free, within kDiskPercentInNeedMax.
//
// Made for one look at all partitions. A value that refers to nothing.
class DiskCapacities {
 public:
  DiskCapacities(const internal::v1::ClusterState& state, const NodeSights& sights);

  // Of one replica: the largest that any is known to be. 0 also where no disk is known.
  [[nodiscard]] int64_t BytesOf(uint64_t group_id) const;
  [[nodiscard]] bool IsInNeed(uint64_t group_id) const { return in_need_.contains(group_id); }
  [[nodiscard]] NodeCapacity RoomOn(NodeId node) const;
  [[nodiscard]] DiskFit FitOn(NodeId node, uint64_t group_id) const {
    return RoomOn(node).FitOf(BytesOf(group_id), IsInNeed(group_id));
  }
  // A replica that is rebuilt lies beside the damaged one only for a while, and leaves the disk
  // as full as it was. For that it may take half of what is free.
  [[nodiscard]] bool FitsBesideItself(NodeId node, uint64_t group_id) const;
  // Those that have no room even for an empty replica.
  [[nodiscard]] std::set<NodeId> FullNodes() const;
  // Some node has no room for some replica. False: more room would change no plan.
  [[nodiscard]] bool IsTight() const;

  // A replica of the group is on its way there from now on.
  void Take(NodeId node, uint64_t group_id);

 private:
  struct Disk {
    int64_t total = 0;
    int64_t free = 0;  // once all has arrived; may be negative
    int64_t own = 0;   // what the node's replicas take then
  };

  [[nodiscard]] static int64_t BelowBound(const Disk& disk);
  void Count(const kv::v1::PartitionPlacement& placement, const NodeConditions& nodes);
  void Add(NodeId node, int64_t bytes);

  std::map<NodeId, Disk> disks_;  // those that are known, of nodes that stay
  absl::flat_hash_map<uint64_t /*group*/, int64_t> bytes_;
  std::set<uint64_t /*group*/> in_need_;
  int64_t largest_ = 0;
  bool any_has_room_ = false;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_DISK_CAPACITIES_H_
