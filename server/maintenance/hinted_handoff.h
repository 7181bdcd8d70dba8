#ifndef SERVER_MAINTENANCE_HINTED_HANDOFF_H_
#define SERVER_MAINTENANCE_HINTED_HANDOFF_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "common/byte_rate.h"
#include "common/periodic_task.h"
#include "internal/v1/command.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/quorum/hint_store.h"
#include "server/quorum/owner_round.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_host.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct HintOptions {
  // A node refuses hints beyond this size. It never drops one that it has acknowledged.
  uint64_t bytes_max = uint64_t{1} << 30;
  // The network budget for delivering hints. Must not be 0.
  uint64_t bytes_per_second = uint64_t{8} << 20;
};

// Delivers each hint in the HintStore to all current owners of its partition, and deletes it once
// they all have it or a newer version (DeCandia et al., "Dynamo", SOSP 2007, section 4.6).
//
// The node owns it. Methods run on the control loop unless noted.
class HintedHandoff {
 public:
  struct Parts {
    const QuorumContext* context = nullptr;
    HintStore* store = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
  };

  HintedHandoff(const Parts& parts, const HintOptions& options);

  // Polls until the loop stops.
  void Start();
  // Forgets which owners have which hints, if those are many. Some are then delivered again.
  void FreeMemory();

  // The number of hints that the last complete pass left. Any thread.
  [[nodiscard]] uint64_t hints() const { return hints_.load(std::memory_order_relaxed); }
  // Whether hints() is valid: a pass has completed, or no keyspace uses hints. Any thread.
  [[nodiscard]] bool AreCounted() const;
  // Whether the last complete pass began at `epoch` or later, and left no hint for the keyspace.
  [[nodiscard]] bool HasNone(uint64_t keyspace_id, uint64_t epoch) const;

 private:
  // One scan of all hints.
  struct Pass {
    std::shared_ptr<const ClusterView> view;
    uint64_t applied = 0;  // the hint group's applied index at the start
    uint64_t hints = 0;
    uint64_t bytes = 0;
    std::map<uint64_t /*keyspace*/, uint64_t> left{};
    std::vector<NodeId> alive{};
    bool refused = false;  // a live owner failed to take a hint
    internal::v1::ForgetCommand forget{};
  };

  void Tick();
  [[nodiscard]] bool IsDue(const ClusterView& view) const;
  [[nodiscard]] uint64_t AppliedHere() const;
  [[nodiscard]] std::vector<NodeId> AliveNodes(const ClusterView& view) const;
  // A pass that fails changes nothing in last_, so another one stays due.
  Coroutine<> RunPass(std::shared_ptr<const ClusterView> view);
  // Delivers the hints of one page in parallel, and deletes those that are no longer needed.
  Coroutine<> DeliverPage(PageAnswer page);
  Coroutine<> Deliver(kv::v1::ScanEntry entry, bool deleted);
  // Returns true if all owners seem alive. Otherwise keeps only live ones that may lack the hint.
  bool SelectRecipients(const kv::v1::ScanEntry& entry,
                        std::vector<QuorumPartition::Owner>* owners) const;
  void Remember(const std::string& record, const std::string& version, const OwnerReplies& replies);
  // Marks the hint for deletion, or counts it as left.
  void RecordOutcome(const kv::v1::ScanEntry& hint, uint64_t keyspace_id, bool obsolete);

  const Parts parts_;
  const Clock* const clock_;
  Gauge& stored_;
  Counter& delivered_;
  ByteRate rate_;
  std::atomic<uint64_t> hints_{0};

  Pass pass_;  // in progress
  Pass last_;  // the last complete one
  std::atomic<uint64_t> last_epoch_ = 0;
  MonotonicTime last_ended_{};
  // Hashes of (hint, owner) for confirmed deliveries. This cache of a few MB only saves requests.
  static constexpr size_t kRememberedMax = size_t{1} << 20;
  absl::flat_hash_set<uint64_t> acknowledged_;
  PeriodicTask ticker_;
  CoroutineScope scope_{parts_.context->control};
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_HINTED_HANDOFF_H_
