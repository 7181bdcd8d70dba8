// The `availability` workload holds the cluster to docs/internals/reliability.md while a fault is
// there. Each operation is one kind of request, which its client repeats until it is served:
//
//   get N, put N, transact N, scan 0    in raft keyspaces; N chooses the key
//   quorum-get N, quorum-put N          with a majority of owners
//   sloppy-get N                        at one owner, of a key that all owners have
//   tasks 0                             a call to the meta leader
//   watch 0                             a put, until a watch that is open has told of it
//   backup 0                            of a raft keyspace
//   flood 0                             one put whose request id is five minutes ahead, and enough
//                                       others to evict it. It is not judged, but what follows is
//   overload 0                          once a run, three times the puts that the nodes can serve,
//                                       for three seconds. The other requests are judged meanwhile
//
// Once the same tolerated fault (Trouble) has been there for kSettlesWithin, a request must be
// served within kServedWithin. Whatever is cut or down, `kvctl health` must not say healthy while a
// request waits that long.
#ifndef TESTS_SIM_WORKLOADS_AVAILABILITY_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_AVAILABILITY_WORKLOAD_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/workloads/sim_watcher.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawAvailability(const WorkloadMix& mix, SeededRandom random);
// Creates its keyspaces, and the keys that all owners have.
absl::Status PrepareAvailability(const WorkloadContext& context, kvctl::ClusterLink& link);

class AvailabilityWorkload final : public Workload {
 public:
  static constexpr std::chrono::seconds kSettlesWithin{5};
  static constexpr std::chrono::seconds kServedWithin{5};

  explicit AvailabilityWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return open_ == 0; }
  void Settle() override { watcher_.Stop(); }
  void Count(std::map<std::string, uint64_t>* counts) const override;

  struct Probe;
  using SharedProbe = std::shared_ptr<Probe>;
  struct Kind {
    std::string_view name;
    uint64_t weight = 1;
    // Makes one attempt, and passes its result to EndAttempt.
    void (AvailabilityWorkload::*attempt)(const SharedProbe& probe) = nullptr;
    bool writes = false;
    // Owners refuse versions from a clock that is far off.
    bool needs_clocks = false;
    std::chrono::seconds settles_within = kSettlesWithin;
  };
  [[nodiscard]] static const std::vector<Kind>& Kinds();

 private:
  void Get(const SharedProbe& probe);
  void Put(const SharedProbe& probe);
  void Transact(const SharedProbe& probe);
  void Scan(const SharedProbe& probe);
  void GetStoredKey(const SharedProbe& probe);
  void ListTasks(const SharedProbe& probe);
  void PutWatched(const SharedProbe& probe);
  void BackUp(const SharedProbe& probe);
  void Flood(const SharedProbe& probe);
  void Overload(const SharedProbe& probe);
  void SendOverload(const SharedProbe& probe, int rounds_left);

  [[nodiscard]] Duration TimeLeft(const Probe& probe) const;
  void EndAttempt(const SharedProbe& probe, const absl::Status& status);
  void AwaitWatch(const SharedProbe& probe);
  void AskForHealth(const SharedProbe& probe);
  void End(const SharedProbe& probe, const absl::Status& status);
  // Returns when the trouble last changed.
  MonotonicTime NoteTrouble();

  Trouble trouble_;
  MonotonicTime trouble_since_;
  uint64_t open_ = 0;
  uint64_t values_ = 0;
  uint64_t watched_ = 0;  // the highest value that the watch has told of
  std::map<std::string, uint64_t> counts_;
  std::vector<bool> busy_;
  // Last, so that their calls end while the rest is there.
  SimWatcher watcher_;
  std::vector<std::unique_ptr<SimClient>> clients_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_AVAILABILITY_WORKLOAD_H_
