#ifndef SERVER_MAINTENANCE_REPAIR_SCHEDULER_H_
#define SERVER_MAINTENANCE_REPAIR_SCHEDULER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/periodic_task.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/quorum/repair_sweep.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct RepairOptions {
  // A partition that changed here is compared with each other owner this often.
  Duration interval = std::chrono::seconds(30);
  // The shorter interval after a sweep that found a difference or failed.
  Duration retry_interval = std::chrono::seconds(5);
  // The network budget for this node's sweeps. Must not be 0.
  uint64_t bytes_per_second = uint64_t{8} << 20;
};

// Schedules anti-entropy repair: one RepairSweep at a time between a local owner and another owner
// of its partition. It skips a pair with no local writes since the two were equal, because an owner
// that did get a write starts its own sweep. An idle pair thus costs one sweep per restart. A
// difference must persist before its keys are searched (DigestTracker), unless an operator or a
// policy change is waiting. Moves use OwnerStream instead.
//
// The node owns it. Methods run on the control loop unless noted.
class RepairScheduler {
 public:
  struct Parts {
    RepairSweep::Tools tools;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
  };
  using Progress = std::vector<kv::v1::RepairProgress>;

  RepairScheduler(Parts parts, const RepairOptions& options);

  // Polls until the loop stops.
  void Start();

  // Whether all local owners of the keyspace were repaired against all other owners since its
  // current policy epoch began (PolicyChange::catching_up).
  [[nodiscard]] bool IsRepaired(const kv::v1::Keyspace& keyspace);

  // An empty name means all keyspaces. Any thread; `done` runs on the control loop.
  void RunNow(std::string keyspace, absl::AnyInvocable<void(uint32_t due)> done);
  void ListProgress(std::string keyspace, absl::AnyInvocable<void(Progress progress)> done);

 private:
  // A local owner and one other owner of the same partition.
  struct Pair {
    QuorumPartition partition;
    MonotonicTime next_sweep;
    bool forced = true;   // sweep even without local writes
    bool urgent = false;  // an operator or a policy change is waiting
    // The digests since the pair was last equal or searched, and the applied index at the first.
    std::shared_ptr<DigestTracker> tracker = std::make_shared<DigestTracker>();
    std::optional<uint64_t> tracked_from{};
    // When the pair was last found equal, and up to which local applied index.
    std::optional<MonotonicTime> equal_since{};
    uint64_t equal_at = 0;
    // The last policy epoch that requested a repair, and the last one whose repair is complete.
    uint64_t policy_epoch = 0;
    uint64_t made_equal_for = 0;
    RepairSweep::Result total{};
    absl::Status status{};  // of the last sweep
    // The other owner's region, if the keyspace names it and it is not this node's.
    std::string far_region{};
    // Since when that owner may lack writes of this one, because it could not be reached, and up to
    // which local applied index.
    std::optional<MonotonicTime> missed_since{};
    uint64_t missed_through = 0;
  };
  using Key = std::pair<uint64_t /*owner here*/, uint64_t /*the other*/>;
  using Pairs = std::map<Key, Pair>;

  void Tick();
  void RefreshPairs();
  void AddPairs(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                const kv::v1::PartitionPlacement& placement, Pairs* pairs) const;
  void PublishRegionsBehind();
  Coroutine<> SweepDuePairs();
  Coroutine<> Sweep(Key key, uint64_t applied);
  struct SweepStart {
    uint64_t policy_epoch = 0;
    uint64_t placement_epoch = 0;
    bool urgent = false;
  };
  // Updates the pair from the result, and schedules its next sweep.
  void RecordSweep(const SweepStart& start, const RepairSweep::Result& result, Pair* pair);
  [[nodiscard]] bool IsDue(const Pair& pair, uint64_t applied, MonotonicTime now) const;
  // Returns the applied index of each local replica, by group.
  [[nodiscard]] std::map<uint64_t, uint64_t> AppliedHere() const;

  const Parts parts_;
  const RepairOptions options_;
  const Clock* const clock_;
  Counter& keys_repaired_;
  Counter& bytes_;
  MetricFamily<Gauge>& region_behind_;
  // The seconds last published in it, by keyspace and region.
  std::map<std::vector<std::string>, int64_t> behind_;
  uint64_t epoch_ = 0;  // of the view that pairs_ was built from
  Pairs pairs_;
  std::optional<RepairSweep> sweep_;  // the one in progress
  Key sweep_key_{};
  PeriodicTask ticker_;
  CoroutineScope scope_{parts_.tools.context->control};
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_REPAIR_SCHEDULER_H_
