// Are all replicas of all groups the same, and is each group led?
#ifndef TESTS_SIM_CLUSTER_AGREEMENT_H_
#define TESTS_SIM_CLUSTER_AGREEMENT_H_

#include <functional>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

struct Agreement {
  // What is not as it shall be yet; empty: all is.
  std::string missing;
  // Nothing but that owners of a quorum partition differ.
  bool waits_for_repair = false;
  // What never may be, whatever goes on: replicas that differ at equal applied indexes.
  std::vector<std::string> violations;
};

// Asks all nodes that run for all their replicas, through `admin`. `run_until` runs the simulation
// until something is true or a time has passed, and says which.
[[nodiscard]] Agreement FindAgreement(
    SimCluster* cluster, SimClient* admin,
    const std::function<bool(const std::function<bool()>& done, Duration limit)>& run_until);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_AGREEMENT_H_
