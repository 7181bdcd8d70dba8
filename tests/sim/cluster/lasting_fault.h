// Draws a fault that lasts for so long that requests are judged while it is there.
#ifndef TESTS_SIM_CLUSTER_LASTING_FAULT_H_
#define TESTS_SIM_CLUSTER_LASTING_FAULT_H_

#include <array>
#include <chrono>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "tests/sim/cluster/fault_draw.h"

namespace quorate::sim {

// One link is cut in one direction or both; a node runs on with a store that has failed, and so
// with an old cluster state; a node is dead; its disk is nearly full; its disk is slow.
inline constexpr std::array<std::string_view, 5> kLastingFaultKinds = {
    "lasting-cut", "lasting-failure", "lasting-crash", "lasting-full", "lasting-slow"};
// A run with such a fault is this much longer.
inline constexpr std::chrono::seconds kLastingFaultTime{20};

// Adds one of this kind to `faults`, which were drawn with `options`: before them, after them or,
// for a cut, through all of them. It needs three nodes.
void AddLastingFault(std::string_view kind, const FaultMixOptions& options, SeededRandom random,
                     std::vector<Fault>* faults);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_LASTING_FAULT_H_
