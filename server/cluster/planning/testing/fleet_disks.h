// The disks of a fleet's nodes, and the sizes of its partitions.
#ifndef SERVER_CLUSTER_PLANNING_TESTING_FLEET_DISKS_H_
#define SERVER_CLUSTER_PLANNING_TESTING_FLEET_DISKS_H_

#include <cstdint>
#include <map>
#include <set>

#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate::fakes {

// One disk, in bytes.
struct DiskUse {
  int64_t total = 0;
  // Once all that is on its way has arrived: all that is on it, and what of that are replicas.
  int64_t used = 0;
  int64_t own = 0;
  // `used` as it may look by the last measurement, at worst.
  int64_t used_at_worst = 0;
};

// A replica that comes by a move takes nothing until its group gets on, and then all at once; one
// that the state names no more takes nothing. The reconciler sees only what was measured. A node
// that was given no volume tells nothing of its disk. One thread.
class FleetDisks {
 public:
  // `others`: what files that are no replicas take.
  void SetVolume(NodeId node, int64_t total, int64_t others) { volumes_[node] = {total, others}; }
  // Each of its partitions has between half of that and all.
  void SetData(uint64_t keyspace_id, int64_t bytes) { data_[keyspace_id] = bytes; }

  void BeginsEmpty(uint64_t incarnation) { empty_.insert(incarnation); }
  // `keyspace` is null for the meta group, whose replicas are empty.
  void Copied(const kv::v1::Keyspace* keyspace, const kv::v1::PartitionPlacement& move);
  // As the steward remembers it.
  void Finished(const kv::v1::Keyspace* keyspace, const kv::v1::PartitionPlacement& move);
  void Measure(const internal::v1::ClusterState& state);

  [[nodiscard]] int64_t BytesOf(const kv::v1::Keyspace* keyspace,
                                const kv::v1::PartitionPlacement& placement) const;
  // Of nodes that have a volume.
  [[nodiscard]] std::map<NodeId, DiskUse> Uses(const internal::v1::ClusterState& state) const;
  // What was measured; all else is left as it is by default.
  [[nodiscard]] const NodeObservations& measured() const { return measured_; }

 private:
  struct Volume {
    int64_t total = 0;
    int64_t others = 0;
  };

  // With each replica, its size when whole, and whether it is to stay.
  template <class Call>
  void ForEachReplica(const internal::v1::ClusterState& state, const Call& call) const;

  std::map<NodeId, Volume> volumes_;
  std::map<uint64_t /*keyspace*/, int64_t> data_;
  std::set<uint64_t> empty_;  // incarnations
  NodeObservations measured_;
  std::map<NodeId, int64_t> at_most_;  // used at the last measurement, and copied there since
};

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_PLANNING_TESTING_FLEET_DISKS_H_
