// Draws one run's faults: a mixture of some kinds, each fault with its healing.
#ifndef TESTS_SIM_CLUSTER_FAULT_DRAW_H_
#define TESTS_SIM_CLUSTER_FAULT_DRAW_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/random.h"
#include "tests/sim/cluster/fault_schedule.h"

namespace quorate::sim {

struct FaultMixOptions {
  uint32_t nodes = 3;
  // Of the keyspace whose leaders may be aimed at.
  uint32_t partitions = 4;
  Duration length = std::chrono::seconds(60);
  // Boot clocks may differ by this much, which is what leases assume.
  double clock_drift_max = 0.01;
  // Reads go by leases, or clients hold locks. Otherwise boot clocks may run as they like.
  bool lease = true;
  // A workload judges ttls or staleness. Then only one wall clock is wrong, and none is frozen.
  bool judges_time = false;
  // Replicas move, so that there is something to interrupt.
  bool moves = false;
  // Writes are acknowledged without fsync. Then processes die, but no machine loses power unless
  // its node was stopped cleanly before, and no sync fails: what else holds is the same, and what
  // such faults do is buffered_test's.
  bool buffered = false;
  // The lasting cut is between a region and the others.
  bool regions = false;
  // Of FaultKindNames(); empty: all may be among them.
  std::vector<std::string> kinds{};
};

// Which kinds, how often, whether there are calm times and what is aimed at is drawn too ("swarm").
// Sorted by time; all is healed when `length` ends. An error names a kind that there is not.
[[nodiscard]] absl::StatusOr<std::vector<Fault>> DrawFaults(const FaultMixOptions& options,
                                                            SeededRandom random);

[[nodiscard]] std::vector<std::string_view> FaultKindNames();

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_FAULT_DRAW_H_
