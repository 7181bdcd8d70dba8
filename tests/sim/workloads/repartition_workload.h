// The `repartition` workload: an operator who keeps copying the other workloads' keyspaces into new
// partitions. Their checkers judge the outcome.
//
//   copy K P    the K-th keyspace, counted round and round, is to have P partitions
//   cancel K    its copy is cancelled
//
// After the faults all copies must end.
#ifndef TESTS_SIM_WORKLOADS_REPARTITION_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_REPARTITION_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

inline constexpr uint32_t kRepartitionedMax = 8;

[[nodiscard]] std::vector<Operation> DrawRepartition(const WorkloadMix& mix, SeededRandom random);

class RepartitionWorkload final : public Workload {
 public:
  explicit RepartitionWorkload(const WorkloadContext& context)
      : Workload(context), client_(MakeClient("repartition")) {}

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  [[nodiscard]] std::vector<std::string> Judge() const override { return {}; }

  void Send(const kv::v1::RepartitionKeyspaceRequest& request);

  uint64_t under_way_ = 0;
  std::map<std::string, uint64_t> counts_;
  // Last, so that its calls end while the rest is there.
  std::unique_ptr<SimClient> client_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_REPARTITION_WORKLOAD_H_
