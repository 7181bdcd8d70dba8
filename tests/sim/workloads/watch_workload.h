// The `watch` workload: some clients write, others watch. What is demanded stands in watch_judge.h.
//
//   one STEP · batch STEP STEP… · atomic STEP STEP…      by a writer
//
// A STEP is VERB KEY VALUE TTL_MS, with - for what is not given. VERB is put, add (a put if the key
// is absent), delete, increment or touch. Keys have "w/" in them; watchers pass over all others.
//
//   open state|now values|keys RANGE    the watcher ends its watch for good, and begins another
//   stop · resume                       it goes on from its token, in a new client
//   pace MS                             it waits for so long after each message
//
// RANGE is all, key KEY, prefix PREFIX, range BEGIN END or tag ROUTING_KEY.
#ifndef TESTS_SIM_WORKLOADS_WATCH_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_WATCH_WORKLOAD_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/workloads/sim_watcher.h"
#include "tests/sim/workloads/watch_judge.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

inline constexpr uint32_t kWatchWriters = 3;
inline constexpr uint32_t kWatchers = 6;
inline constexpr std::chrono::milliseconds kWatchTtlMax{2000};

[[nodiscard]] std::vector<Operation> DrawWatch(const WorkloadMix& mix, SeededRandom random);

class WatchWorkload final : public Workload {
 public:
  explicit WatchWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override;
  // All watchers go on as fast as they can, and all that has a ttl expires.
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  void ReadEverything() override;
  [[nodiscard]] std::vector<std::string> Judge() const override;

  // These three: false where the words make no sense.
  bool Write(const Operation& operation);
  bool Open(const Operation& operation);
  bool Steer(const Operation& operation);
  void WriteOne(client::ClientCore* core, const client::BatchOperation& asked, Duration timeout);
  void End(const client::BatchOperation& asked, const client::BatchOperationResult& result,
           MonotonicTime begin);
  void Hear(const std::string& name, SeenMessage* message);
  void Scan(const std::string& page_token, std::vector<client::ScanEntry> entries);
  [[nodiscard]] bool AllHaveHeard(MonotonicTime since) const;
  [[nodiscard]] WatchRun WholeRun() const;

  WatchRun run_;  // without watches
  uint64_t calls_ = 0;
  uint64_t resumed_ = 0;
  MonotonicTime settled_at_;
  std::optional<MonotonicTime> scanned_at_;
  std::vector<std::unique_ptr<SimClient>> writers_;
  std::vector<std::unique_ptr<SimWatcher>> watches_;
  // By client: its last one.
  std::map<uint32_t, SimWatcher*> present_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_WATCH_WORKLOAD_H_
