#ifndef TESTS_SIM_CLUSTER_RUN_FLOORS_H_
#define TESTS_SIM_CLUSTER_RUN_FLOORS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/run_plan.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

inline constexpr uint64_t kFaultsMin = 5;

// Returns a sentence for each thing of which a finished run has seen too little to count.
[[nodiscard]] std::vector<std::string> ShortfallsOf(
    const RunPlan& plan, const std::map<std::string, std::unique_ptr<Workload>>& workloads,
    uint64_t faults);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_RUN_FLOORS_H_
