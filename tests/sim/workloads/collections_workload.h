// The `collections` workload: clients of all nodes change the same lists, hashes, sets, sorted sets
// and streams, in the keyspace of the `redis` workload. An operation's client is the node it asks.
//
//   write SEED, read SEED    the commands that CollectionModel draws, in one MULTI
//   backup                   the last one that succeeds is restored at the end
//
// Each write also pushes its number onto a list, the journal, and each read asks for the journal's
// length. So the journal tells which writes of unknown outcome were applied, and in which order.
#ifndef TESTS_SIM_WORKLOADS_COLLECTIONS_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_COLLECTIONS_WORKLOAD_H_

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "tests/sim/workloads/collection_model.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

class MemoryStore;
class SimRedisConnection;

[[nodiscard]] std::vector<Operation> DrawCollections(const WorkloadMix& mix, SeededRandom random);

// Sends each request on a connection of its own, and judges the replies at the end.
class CollectionsWorkload final : public Workload {
 public:
  using Workload::Workload;

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return open_.empty() && terminal_commands_ == 0; }
  void Count(std::map<std::string, uint64_t>* counts) const override {
    counts->insert(counts_.begin(), counts_.end());
  }

  // The longest journal that a client has seen.
  [[nodiscard]] size_t writes_seen() const { return writes_seen_; }
  // Checks the workload's keyspace, or a copy of it that has at least `writes_min` writes: its
  // trees, the sweep, its contents, and all replies up to its last write. Call it between events.
  absl::Status Check(const std::string& keyspace, size_t writes_min);

 private:
  struct Request {
    bool writes = false;
    uint64_t seed = 0;
    size_t position_min = 0;  // by what clients had seen when it was sent
    size_t position = 0;      // the journal's length after it
    HistoryEnd outcome = HistoryEnd::kInfo;
    std::vector<std::string> lines{};  // of the reply
  };
  struct Target {
    uint32_t node = 0;
    std::string keyspace;
    Duration timeout{};
  };

  // Sends the newest request.
  void Send(const Target& target, const std::string& journal_command,
            const CollectionModel::Steps& steps);
  void End(size_t number, const std::string& reply);
  void BackUp(kvctl::ClusterLink& link);
  void ReadEverything() override;
  absl::Status Replay(std::span<const std::string> journal, CollectionModel* model) const;

  std::vector<Request> requests_;                               // by number
  std::map<size_t, std::shared_ptr<SimRedisConnection>> open_;  // likewise
  size_t terminal_commands_ = 0;
  size_t writes_seen_ = 0;
  std::shared_ptr<MemoryStore> backup_;
  size_t writes_before_backup_ = 0;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_COLLECTIONS_WORKLOAD_H_
