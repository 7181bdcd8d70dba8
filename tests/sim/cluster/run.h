// One simulated run: a cluster is made, clients work while faults come and go, everything heals,
// and all checkers have their say.
#ifndef TESTS_SIM_CLUSTER_RUN_H_
#define TESTS_SIM_CLUSTER_RUN_H_

#include <cstdint>
#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "tests/sim/cluster/run_plan.h"
#include "tests/sim/cluster/run_trace.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

struct RunOptions {
  // A run in which too little happened has shown nothing, and fails. For plans drawn from a seed;
  // one that was cut down to what matters is small on purpose.
  bool floors = true;
  // Null: says nothing.
  RunTrace::Print trace{};
  // Gets what all clients saw and what was done to the cluster, as docs/internals/formats.md has
  // it. Null: not wanted.
  std::ostream* history = nullptr;
  // Stands between the clients and the store. Null: nothing does.
  SimCluster::Front front{};
};

struct RunReport {
  std::vector<std::string> failures;
  uint64_t hash = 0;
  double virtual_seconds = 0;
  std::map<std::string, uint64_t> counts;
};

// Deterministic where addresses are (determinism.h).
[[nodiscard]] RunReport Run(const RunPlan& plan, const RunOptions& options);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_RUN_H_
