// The `append` workload: transactions that read lists of one hash tag and append to them, and a
// history of what every list was seen to hold. Finds broken isolation between keys, which single
// registers cannot show.
//
//   STEP STEP…, each step `read K` or `append K E`, all keys with one hash tag
//
// Appends happen in two calls: one atomic batch reads the lists, and a second one puts them longer,
// on the condition that they are as they were, and reads the others.
//
// In `append-across` the keys have no hash tag, and transactions take the place of atomic batches.
// A step alone is a single get and an atomic batch, and `scan K` reads K's partition in one page.
// Each writing transaction also adds to a counter that expires, at times while it is locked. A
// watch of all lists must show nothing that is aborted, and in the end all that is committed.
#ifndef TESTS_SIM_WORKLOADS_APPEND_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_APPEND_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/checkers/history.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/sim_watcher.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawAppend(const WorkloadMix& mix, SeededRandom random);
[[nodiscard]] std::vector<Operation> DrawAppendAcross(const WorkloadMix& mix, SeededRandom random);

class AppendWorkload final : public Workload {
 public:
  explicit AppendWorkload(const WorkloadContext& context, bool across = false);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  struct User {
    std::unique_ptr<SimClient> client;
    bool busy = false;
  };
  // What a transaction reads, and what it appends to each list.
  struct Transaction {
    std::set<std::string> keys;
    std::map<std::string, std::vector<std::string>> appends;
    Duration timeout{};
  };

  static std::optional<Transaction> TransactionOf(const Operation& operation);
  void ReadEverything() override;
  [[nodiscard]] std::vector<std::string> Judge() const override;

  void Hear(const SeenMessage& message);
  void Read(User* user, const Transaction& transaction);
  void Scan(User* user, const std::string& key, Duration timeout);
  void Append(User* user, const Transaction& transaction, const client::BatchResult& read);
  void Send(User* user, const client::BatchOperations& operations, Duration timeout,
            client::Handler<client::BatchResult> handler);
  // The reads of `keys`, which come first in a batch. Nothing when they were not served.
  static std::optional<std::vector<HistoryStep>> Seen(const std::set<std::string>& keys,
                                                      const client::BatchResult& result);

  const bool across_;
  // By hash tag, or by prefix: what one transaction can read.
  std::map<std::string, std::set<std::string>> keys_;
  uint64_t next_process_ = 0;
  uint64_t under_way_ = 0;
  uint64_t appended_ = 0;
  // By key, the lists as the watch showed them last, and as the last reads found them.
  std::map<std::string, std::string> watched_;
  std::map<std::string, std::string> final_;
  std::optional<MonotonicTime> watched_until_;  // set with the last reads
  std::vector<std::string> wrongly_watched_;
  uint64_t changes_watched_ = 0;
  std::unique_ptr<SimWatcher> watcher_;
  // Last, so that it goes first: calls that are under way then still end, and tell the rest.
  std::vector<User> users_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_APPEND_WORKLOAD_H_
