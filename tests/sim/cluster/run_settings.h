#ifndef TESTS_SIM_CLUSTER_RUN_SETTINGS_H_
#define TESTS_SIM_CLUSTER_RUN_SETTINGS_H_

#include "tests/sim/cluster/run_plan.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

// These apply a plan's knobs to a cluster whose nodes have not started yet.
void SetNodeOptions(const Knobs& knobs, SimCluster* cluster);
void SpreadOverRegions(const Knobs& knobs, SimCluster* cluster, SimNetwork* network);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_RUN_SETTINGS_H_
