#ifndef SERVER_CLUSTER_PLANNING_STEP_LIST_H_
#define SERVER_CLUSTER_PLANNING_STEP_LIST_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/planning/disk_capacities.h"

namespace quorate {

// The limit on concurrent moves from or to one node.
inline constexpr uint32_t kMovesPerNodeMax = 2;
// Balancing begins a move only on nodes with fewer, which leaves room for more urgent ones.
inline constexpr uint32_t kBalanceMovesPerNodeMax = 1;
// The limit on the read replicas that one node fills at once.
inline constexpr uint32_t kFillingPerNodeMax = 4;

// Collects the commands of one planning pass. It allows one command per group, enforces
// kMovesPerNodeMax, and ensures that the new moves fit on their disks together. Stuck moves do not
// count against the limit, because they cost nothing and might never end.
class StepList {
 public:
  // Takes the capacities that the steps were planned with. They must outlive this object.
  explicit StepList(const DiskCapacities& disks) : planned_by_(disks) {}

  // Counts an open move that is making progress against its nodes' limits.
  void CountOpen(const kv::v1::PartitionPlacement& move);
  // Counts a read replica that is being filled. It limits only further read replicas.
  void CountFilling(NodeId node) { ++filling_[node]; }

  [[nodiscard]] bool Touches(uint64_t group_id) const { return touched_.contains(group_id); }

  void Cancel(const kv::v1::PartitionPlacement& move);
  // Adds the move regardless of the nodes' limits.
  void BeginAtOnce(internal::v1::BeginMove begin);
  // Returns whether all these nodes have fewer moves than `moves_max`.
  [[nodiscard]] bool IsBelowMoveLimit(const std::set<NodeId>& nodes,
                                      uint32_t moves_max = kMovesPerNodeMax) const;
  // Adds the move unless a node is at its limit, earlier steps took the disk space, or the group
  // already has a command. A skipped move is left to a later pass.
  void BeginWithinLimits(internal::v1::BeginMove begin, const std::set<NodeId>& nodes);
  void PreferLeader(const kv::v1::PartitionPlacement& placement, NodeId node);
  // Like BeginWithinLimits. A read replica is added only if its node is filling fewer than the
  // limit.
  void ChangeReadReplica(internal::v1::ChangeReadReplica change,
                         uint32_t filling_max = kFillingPerNodeMax);

  [[nodiscard]] std::vector<internal::v1::ClusterCommand> Take() { return std::move(steps_); }

 private:
  [[nodiscard]] bool StillFits(uint64_t group_id, NodeId node) const;

  const DiskCapacities& planned_by_;
  DiskCapacities disks_ = planned_by_;  // with the steps so far
  std::map<NodeId, uint32_t> moves_;
  std::map<NodeId, uint32_t> filling_;
  std::set<uint64_t> touched_;
  std::vector<internal::v1::ClusterCommand> steps_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_STEP_LIST_H_
