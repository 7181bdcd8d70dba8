// The `quorum` workload: reads, writes and deletes on few hot keys of a keyspace that has no leader
// and whose keys are linearizable registers all the same (atomic).
//
//   read K · write K V · delete K · batch STEP STEP…, each step one of these
//   scan K: a read by a scan of the range that holds only K
//   alter R W: the keyspace's quorums, while it serves
//
// It makes the keyspace itself, and passes operations over until that is there.
#ifndef TESTS_SIM_WORKLOADS_QUORUM_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_QUORUM_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/register_workload.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawQuorum(const WorkloadMix& mix, SeededRandom random);

class QuorumWorkload final : public RegisterWorkload {
 public:
  explicit QuorumWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override {
    return !creating_ && scans_open_ == 0 && RegisterWorkload::Idle();
  }
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  void CreateKeyspace();
  // 0: the default.
  [[nodiscard]] client::Policy PolicyWith(uint64_t read, uint64_t write) const;
  absl::Status Alter(const Operation& operation);
  void Scan(const std::string& key, Duration timeout);

  bool creating_ = false;
  bool created_ = false;
  bool changing_ = false;  // the policy was changed once
  uint64_t policies_begun_ = 0;
  uint64_t policies_through_ = 0;
  uint64_t scans_begun_ = 0;
  uint64_t scans_open_ = 0;
  std::unique_ptr<SimClient> creator_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_QUORUM_WORKLOAD_H_
