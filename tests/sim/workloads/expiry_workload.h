// The `expiry` workload: records that go by themselves, in bursts with idle stretches between them.
// What is demanded stands in expiry_judge.h.
//
//   SPACE one STEP · SPACE batch STEP STEP… · SPACE atomic STEP STEP… · SPACE scan PREFIX
//
// SPACE is plain (the run's keyspace), timed (a raft keyspace with a ttl) or owned (a quorum
// keyspace with one). A STEP is five words, with - for what is not given: VERB KEY VALUE TTL_MS
// CONDITION. VERB is get, put, delete, touch, increment or check; CONDITION is absent, present or
// seen: the value that was last written there, or an earlier one. Keys begin with a {tag}.
//
// It makes the two keyspaces itself, and passes their operations over until they are there.
#ifndef TESTS_SIM_WORKLOADS_EXPIRY_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_EXPIRY_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "quorate/batch.h"
#include "tests/sim/workloads/expiry_judge.h"
#include "tests/sim/workloads/reign_watch.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

// Of the keyspaces `timed` and `owned`.
inline constexpr std::chrono::milliseconds kExpiryKeyspaceTtl{1500};
inline constexpr std::chrono::milliseconds kExpiryTtlMax{5000};

[[nodiscard]] std::vector<Operation> DrawExpiry(const WorkloadMix& mix, SeededRandom random);

class ExpiryWorkload final : public Workload {
 public:
  explicit ExpiryWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  void AfterEvent() override;
  [[nodiscard]] bool Idle() const override;
  // Waits until all is due.
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  struct Call {
    std::string space;
    Duration begin{};
    TimeSpan wall{};
    std::vector<client::BatchOperation> steps{};
  };

  void ReadEverything() override;
  [[nodiscard]] std::vector<std::string> Judge() const override;

  [[nodiscard]] std::string KeyspaceOf(const std::string& space) const;
  void Create(const std::string& space);
  // False: the words make no sense.
  bool ParseSteps(const std::vector<std::string>& words,
                  std::vector<client::BatchOperation>* steps);
  uint64_t Open(const std::string& space, std::vector<client::BatchOperation> steps);
  Call Close(uint64_t call);
  void One(client::ClientCore* core, uint64_t call, Duration timeout);
  void Batch(client::ClientCore* core, uint64_t call, const client::BatchOptions& options);
  void Scan(client::ClientCore* core, const std::string& space, const std::string& prefix,
            Duration timeout);
  void EndScan(const Call& call, const std::string& prefix, const client::ScanPage& page);
  void End(const Call& call, const client::BatchOperation& asked,
           const client::BatchOperationResult& result);
  void JudgeRefusal(const client::BatchOperation& asked,
                    const client::BatchOperationResult& result);
  // Adds the call's times to `step`, and it to what is judged.
  void Keep(const Call& call, const std::string& key, ExpiryStep step, bool known);
  void NoteWalls();

  ExpiryRun run_;
  ReignWatch watch_;
  std::map<uint64_t, Call> calls_;  // under way
  uint64_t calls_begun_ = 0;
  std::set<std::string> creating_;
  std::set<std::string> created_ = {"plain"};
  // By space and key.
  std::map<std::string, std::string> last_seen_;
  // By space and tag.
  std::map<std::string, uint64_t> groups_;
  std::map<std::string, uint64_t> counts_;
  std::vector<std::string> wrong_refusals_;
  Duration wall_ever_{};
  Duration settled_at_{};
  std::vector<std::unique_ptr<SimClient>> clients_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_EXPIRY_WORKLOAD_H_
