#ifndef SERVER_CLUSTER_PLANNING_DISK_CAPACITIES_H_
#define SERVER_CLUSTER_PLANNING_DISK_CAPACITIES_H_

#include <cstdint>
#include <map>
#include <set>

#include "absl/container/flat_hash_map.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/placement/node_capacity.h"

namespace quorate {

// A node whose replicas use at most this share of a volume is a guest: other data fills the disk.
inline constexpr int64_t kGuestPercentMax = 1;
// The fill limit for under-replicated partitions. Without it, the replicas of a lost node, each
// taking up to half of the remaining space, would fill the other disks until they failed too.
inline constexpr int64_t kDiskPercentInNeedMax = 90;

// Returns what the node can still store before only so many units are free (disk_state.h).
[[nodiscard]] int64_t RoomAbove(int64_t units, const NodeObservation& node);

// Decides which disks have space for which replicas. A replica fits if it leaves the disk at most
// kDiskPercentMax full, counting incoming moves. Missing data blocks nothing: an unknown disk has
// space, and a replica of unknown size is empty.
//
// A fuller disk is a last resort. It accepts empty replicas, and others while the node remains a
// guest and leaves half of the free space, so that a cluster still works on a nearly full laptop.
// If no disk is known to have space, last resorts rank like any other. A partition is "in need" if
// it lacks a replica or has one on a lost, drained node. As a last resort it may use half of the
// free space, up to kDiskPercentInNeedMax.
//
// This is a self-contained value, built for one planning pass.
class DiskCapacities {
 public:
  DiskCapacities(const internal::v1::ClusterState& state, const NodeObservations& observed);

  // Returns the size of the group's largest known replica, or 0 if no disk is known.
  [[nodiscard]] int64_t BytesOf(uint64_t group_id) const;
  [[nodiscard]] bool IsInNeed(uint64_t group_id) const { return in_need_.contains(group_id); }
  [[nodiscard]] NodeCapacity CapacityOn(NodeId node) const;
  [[nodiscard]] DiskFit FitOn(NodeId node, uint64_t group_id) const {
    return CapacityOn(node).FitOf(BytesOf(group_id), IsInNeed(group_id));
  }
  // A rebuilt replica coexists with the damaged one only briefly and adds no net usage, so it may
  // take half of the free space.
  [[nodiscard]] bool FitsRebuild(NodeId node, uint64_t group_id) const;
  // Returns the nodes that have no space even for an empty replica.
  [[nodiscard]] std::set<NodeId> FullNodes() const;
  // Returns whether some replica does not fit on some node. If not, more space changes no plan.
  [[nodiscard]] bool IsTight() const;
  // Returns whether some disk is known to be at most kDiskPercentMax full.
  [[nodiscard]] bool AnyHasSpace() const { return any_has_space_; }

  // Reserves space on the node for one replica of the group.
  void Take(NodeId node, uint64_t group_id);

 private:
  struct Disk {
    int64_t total = 0;
    int64_t free = 0;  // after all incoming moves; may be negative
    int64_t own = 0;   // used by the node's replicas after those moves
  };

  [[nodiscard]] static int64_t BelowBound(const Disk& disk);
  void Count(const kv::v1::PartitionPlacement& placement, const NodeConditions& nodes);
  void Add(NodeId node, int64_t bytes);

  std::map<NodeId, Disk> disks_;  // known disks of nodes that are not drained or removed
  absl::flat_hash_map<uint64_t /*group*/, int64_t> bytes_;
  std::set<uint64_t /*group*/> in_need_;
  int64_t largest_ = 0;
  bool any_has_space_ = false;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_DISK_CAPACITIES_H_
