// How many replicas a fleet copies on its way to rest, and how many would have done.
#ifndef SERVER_CLUSTER_PLANNING_TESTING_MOVE_COUNT_H_
#define SERVER_CLUSTER_PLANNING_TESTING_MOVE_COUNT_H_

#include <cstdint>
#include <map>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/planning/testing/fleet.h"
#include "server/cluster/planning/testing/zone_oracle.h"

namespace quorate::fakes {

struct Copies {
  int64_t made = 0;
  int64_t fewest = 0;
};

// Of partitions, from one node to another: what is rebuilt in its place is no move. Made when
// nothing happens to the fleet any more; moves that are open then were planned for another fleet,
// and count as they end. One thread.
class MoveCount {
 public:
  // Before it is applied.
  void Count(const internal::v1::ClusterCommand& step, const Fleet& fleet);
  // At rest. The fewest that give each partition as many replicas, as well spread and on no more
  // drained nodes, by trying all sets of nodes; disks and loads are not looked at.
  [[nodiscard]] Copies Sum(const Fleet& fleet) const;

 private:
  struct Partition {
    ZoneOracle::Nodes at_first = 0;  // before its first step
    int copies = 0;
  };

  std::map<uint64_t /*group*/, Partition> partitions_;
};

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_PLANNING_TESTING_MOVE_COUNT_H_
