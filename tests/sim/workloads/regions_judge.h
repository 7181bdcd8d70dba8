// Checks two invariants of keyspaces that name regions, on the nodes themselves:
//
//   - No node outside the named regions gets a new replica, except to rebuild its own.
//   - No replica takes a read replica for a voter, so that it counts for no majority.
#ifndef TESTS_SIM_WORKLOADS_REGIONS_JUDGE_H_
#define TESTS_SIM_WORKLOADS_REGIONS_JUDGE_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

// Owned by the test; one thread.
class RegionsJudge {
 public:
  explicit RegionsJudge(SimCluster* cluster) : cluster_(cluster) {}

  // Returns the violations. Call it between events, and between any two changes of a policy.
  [[nodiscard]] std::vector<std::string> Look();
  [[nodiscard]] uint64_t read_replicas_seen() const { return read_replicas_.size(); }

 private:
  void CheckPlacement(const ClusterView& view, const kv::v1::Keyspace& keyspace);
  void CheckVoters(uint32_t machine);

  SimCluster* const cluster_;
  std::shared_ptr<const ClusterView> last_;
  std::set<ReplicaId> read_replicas_;
  std::vector<std::string> violations_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_REGIONS_JUDGE_H_
