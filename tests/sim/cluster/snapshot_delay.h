#ifndef TESTS_SIM_CLUSTER_SNAPSHOT_DELAY_H_
#define TESTS_SIM_CLUSTER_SNAPSHOT_DELAY_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {

// Measures how long a drawn rate limit has held snapshots back since its construction. A time limit
// of the run grows by that much.
class SnapshotDelay {
 public:
  // The cluster outlives it. A rate of 0 is no limit.
  SnapshotDelay(const SimCluster* cluster, uint64_t bytes_per_second)
      : cluster_(cluster), rate_(bytes_per_second), sent_before_(Sent()) {}

  // The cap lets a snapshot that is repeated for ever still fail the run.
  [[nodiscard]] std::chrono::seconds AtMost(std::chrono::seconds cap) const {
    return std::min(cap,
                    std::chrono::seconds(
                        rate_ == 0 ? 0 : (std::max(Sent(), sent_before_) - sent_before_) / rate_));
  }

 private:
  [[nodiscard]] uint64_t Sent() const { return cluster_->Sum("quorate_snapshot_sent_bytes_total"); }

  const SimCluster* const cluster_;
  const uint64_t rate_;
  const uint64_t sent_before_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SNAPSHOT_DELAY_H_
