// The changes that one look at the cluster state ends in. Pure.
#ifndef SERVER_CLUSTER_STATE_STEP_LIST_H_
#define SERVER_CLUSTER_STATE_STEP_LIST_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/state/disk_capacities.h"

namespace quorate {

// Moves that one node gives or takes at once.
inline constexpr uint32_t kMovesPerNodeMax = 2;

// At most one change for each group, and no node has more moves than it may. Moves that cannot go
// on are not counted: they cost nothing, and might never end. What begins fits on its disks
// together.
class StepList {
 public:
  // `rooms`, which the steps were planned by, outlives it.
  explicit StepList(const DiskCapacities& rooms) : planned_by_(rooms) {}

  // An open move that gets along.
  void CountOpen(const kv::v1::PartitionPlacement& move);

  [[nodiscard]] bool Touches(uint64_t group_id) const { return touched_.contains(group_id); }

  void Cancel(const kv::v1::PartitionPlacement& move);
  // Whatever else the nodes have to do.
  void BeginAtOnce(internal::v1::BeginMove begin);
  // None of these nodes, which give or take a replica, has enough to do.
  [[nodiscard]] bool HasRoom(const std::set<NodeId>& nodes) const;
  // Unless there is no room, steps before it have taken what it needs of a disk, or something else
  // happens to the group: then it is left for later.
  void BeginWithRoom(internal::v1::BeginMove begin, const std::set<NodeId>& nodes);

  [[nodiscard]] std::vector<internal::v1::ClusterCommand> Take() { return std::move(steps_); }

 private:
  [[nodiscard]] bool StillFits(const internal::v1::BeginMove& begin, NodeId node) const;

  const DiskCapacities& planned_by_;
  DiskCapacities rooms_ = planned_by_;  // with the steps so far
  std::map<NodeId, uint32_t> moves_;
  std::set<uint64_t> touched_;
  std::vector<internal::v1::ClusterCommand> steps_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STEP_LIST_H_
