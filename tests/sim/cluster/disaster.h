// The end of a mixed run, after the last reads: machines are lost for good while an operator's
// commands are under way, and the operator then follows the cluster's advice (advice_follower.h).
// The cluster must end healthy, without a task or an unfinished restore, and with all keys of
// which no command said that they may be lost. The same holds if no machine is lost.
#ifndef TESTS_SIM_CLUSTER_DISASTER_H_
#define TESTS_SIM_CLUSTER_DISASTER_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/cluster/run_plan.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

// Returns what went wrong, a line each, and adds to `counts`. Call it between events.
[[nodiscard]] std::vector<std::string> RunDisaster(const WorkloadContext& context,
                                                   const Knobs& knobs,
                                                   std::map<std::string, uint64_t>* counts);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_DISASTER_H_
