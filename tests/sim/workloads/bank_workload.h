// The `bank` workload: money moves between accounts of one hash tag. Whoever reads all of them at
// one moment finds the whole total, and no account is ever below zero.
//
//   deposit A N · transfer A B N · read (one atomic batch) · scan (one page of one partition)
//
// A transfer reads first. It then writes the one balance on the condition that it is as it was, and
// adds to the other one, in one atomic batch. One that finds no account at all deposits instead: an
// outage may have taken all deposits of the plan.
//
// In `bank-across` the accounts have no hash tag, transactions take the place of atomic batches,
// and nothing is scanned.
#ifndef TESTS_SIM_WORKLOADS_BANK_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_BANK_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/checkers/history.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawBank(const WorkloadMix& mix, SeededRandom random);
[[nodiscard]] std::vector<Operation> DrawBankAcross(const WorkloadMix& mix, SeededRandom random);

class BankWorkload final : public Workload {
 public:
  explicit BankWorkload(const WorkloadContext& context, bool across = false);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  struct User {
    std::unique_ptr<SimClient> client;
    bool busy = false;
  };
  // From `from`, or from nowhere where that is 0.
  struct Transfer {
    uint64_t from = 0;
    uint64_t to = 0;
    int64_t amount = 0;
  };

  void ReadEverything() override;
  [[nodiscard]] std::vector<std::string> Judge() const override;

  // Then makes the transfer, where there is one.
  void Read(User* user, Duration timeout, const Transfer& then);
  void Scan(User* user, Duration timeout);
  void Move(User* user, const Transfer& transfer, const client::BatchOperationResult* balance,
            Duration timeout);
  void Send(User* user, const client::BatchOperations& operations, Duration timeout,
            client::Handler<client::BatchResult> handler);
  void EndWrite(size_t entry, std::vector<HistoryStep> steps, const client::BatchResult& result);

  [[nodiscard]] std::string AccountKey(uint64_t account) const;

  const bool across_;
  uint64_t next_process_ = 0;
  uint64_t under_way_ = 0;
  uint64_t transfers_ = 0;
  uint64_t scans_ = 0;
  // Last, so that it goes first: calls that are under way then still end, and tell the rest.
  std::vector<User> users_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_BANK_WORKLOAD_H_
