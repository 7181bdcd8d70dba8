// Keeps the owners of quorum partitions equal, whatever writes, messages and disks did.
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
  // And so soon again after something differed, or when the other owner did not answer.
  Duration again_after = std::chrono::seconds(5);
  // What the comparisons of this node may take of the network; not 0.
  uint64_t bytes_per_second = uint64_t{8} << 20;
};

// Compares each partition that this node owns with each other owner (repair_sweep.h), one at a
// time. One in which nothing was written here since both were equal is left alone: what it lacks,
// the other one has got by a write, and compares in its turn. So partitions at rest cost nothing
// but one look after each start. What differs is looked at again before its keys are searched for,
// since it may only be on its way (DigestTracker); where somebody waits for the two to be equal,
// it is searched for at once. Moves have their own way (owner_stream.h).
//
// Owned by the node. Control loop, but for what says otherwise.
class RepairScheduler {
 public:
  struct Parts {
    RepairSweep::Tools tools;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
  };
  using Progress = std::vector<kv::v1::RepairProgress>;

  RepairScheduler(Parts parts, const RepairOptions& options);

  // Goes on for as long as the loop runs.
  void Start();

  // Everything that this node owns of the keyspace was compared with each other owner, and made
  // equal, since its policy got this epoch (PolicyChange::catching_up).
  [[nodiscard]] bool IsMadeEqual(const kv::v1::Keyspace& keyspace);

  // Any thread; `done` comes on the control loop. Of one keyspace, or all: name empty.
  void RunNow(std::string keyspace, absl::AnyInvocable<void(uint32_t due)> done);
  void ListProgress(std::string keyspace, absl::AnyInvocable<void(Progress progress)> done);

 private:
  // One partition that this node owns, beside one other owner.
  struct Pair {
    QuorumPartition partition;
    MonotonicTime next_sweep;
    bool forced = true;   // whatever was written
    bool urgent = false;  // somebody waits for it
    // Since the last time that both were equal or were searched, and what this node had applied
    // when it began.
    std::shared_ptr<DigestTracker> tracker = std::make_shared<DigestTracker>();
    std::optional<uint64_t> tracked_from{};
    // Since when both are equal, and what this node had applied by then.
    std::optional<MonotonicTime> equal_since{};
    uint64_t equal_at = 0;
    // Of the policy for whose change it is to be made equal, and of the last for which it was.
    uint64_t policy_epoch = 0;
    uint64_t made_equal_for = 0;
    RepairSweep::Result total{};
    absl::Status status{};  // of the last sweep
  };
  using Key = std::pair<uint64_t /*owner here*/, uint64_t /*the other*/>;
  using Pairs = std::map<Key, Pair>;

  void Tick();
  void RefreshPairs();
  void AddPairs(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                const kv::v1::PartitionPlacement& placement, Pairs* pairs) const;
  Coroutine<> SweepDuePairs();
  Coroutine<> Sweep(Key key, uint64_t applied);
  // How things were when the comparison began.
  struct SweepStart {
    uint64_t policy_epoch = 0;
    uint64_t placement_epoch = 0;
    bool urgent = false;
  };
  // What the comparison says of the two, and when they are looked at again.
  void RecordSweep(const SweepStart& start, const RepairSweep::Result& result, Pair* pair);
  [[nodiscard]] bool IsDue(const Pair& pair, uint64_t applied, MonotonicTime now) const;
  // Of the owners here, by group.
  [[nodiscard]] std::map<uint64_t, uint64_t> AppliedHere() const;

  const Parts parts_;
  const RepairOptions options_;
  const Clock* const clock_;
  Counter& keys_repaired_;
  Counter& bytes_;
  uint64_t epoch_ = 0;  // of the view that pairs_ are by
  Pairs pairs_;
  std::optional<RepairSweep> sweep_;  // the one in progress
  Key sweep_key_{};
  CoroutineScope scope_{parts_.tools.context->control};
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_REPAIR_SCHEDULER_H_
