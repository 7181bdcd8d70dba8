// The `ring` workload: an operator who turns balancing and repair on, with five seconds for both,
// and leaves all moves to the cluster.
//
//   join N      starts the N-th machine, if it has never run
//   resize N    the first keyspace is to have N replicas
//   look        counts the moves that are open
//
// After the faults the moves must end with all replicas in place and all nodes within their bounds.
#ifndef TESTS_SIM_WORKLOADS_RING_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_RING_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawRing(const WorkloadMix& mix, SeededRandom random);

class RingWorkload final : public Workload {
 public:
  explicit RingWorkload(const WorkloadContext& context)
      : Workload(context), client_(MakeClient("ring")) {}

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  [[nodiscard]] std::vector<std::string> Judge() const override { return violations_; }

  void TurnOn();
  void Look();
  void JudgePlacements();

  bool is_on_ = false;
  uint64_t under_way_ = 0;
  std::set<uint64_t> joined_;
  std::map<std::string, uint64_t> counts_ = {{"ring_resized", 0},
                                             {"ring_replacing", 0},
                                             {"ring_balancing_replicas", 0},
                                             {"ring_balancing_leaders", 0}};
  std::vector<std::string> violations_;
  // Last, so that its calls end while the rest is there.
  std::unique_ptr<SimClient> client_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_RING_WORKLOAD_H_
