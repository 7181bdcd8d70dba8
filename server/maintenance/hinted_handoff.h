// Brings what a node keeps for owners that could not be reached to them.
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
#include "internal/v1/command.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/quorum/hint_store.h"
#include "server/quorum/owner_round.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_host.h"
#include "server/runtime/byte_rate.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct HintOptions {
  // A node that keeps more takes no further hints: none that was acknowledged is ever dropped.
  uint64_t bytes_max = uint64_t{1} << 30;
  // What bringing hints to their owners may take of the network; not 0.
  uint64_t bytes_per_second = uint64_t{8} << 20;
};

// Hinted handoff (DeCandia et al., "Dynamo", SOSP 2007, section 4.6). A hint (HintStore) is brought
// to all owners of its partition as they are by then, and forgotten when all have it or something
// newer.
//
// Owned by the node. Control loop, but for what says otherwise.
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

  // Goes on for as long as the loop runs.
  void Start();

  // Any thread. As of the last look.
  [[nodiscard]] uint64_t hints() const { return hints_.load(std::memory_order_relaxed); }
  // Any thread. It has looked through them since its start, or none are kept.
  [[nodiscard]] bool AreCounted() const;
  // Nothing is kept for the keyspace, as of a look that was begun by a cluster state of at least
  // this epoch.
  [[nodiscard]] bool HasNone(uint64_t keyspace_id, uint64_t epoch) const;

 private:
  // One look at all hints.
  struct Pass {
    std::shared_ptr<const ClusterView> view;
    uint64_t applied = 0;  // by the hints' group when it began
    uint64_t hints = 0;
    uint64_t bytes = 0;
    std::map<uint64_t /*keyspace*/, uint64_t> left{};
    std::vector<NodeId> alive{};
    bool refused = false;  // an owner that seems alive did not take something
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
  // Leaves those that may lack it. True: nobody is out of reach, and all are left.
  bool SelectRecipients(const kv::v1::ScanEntry& entry,
                        std::vector<QuorumPartition::Owner>* owners) const;
  void Remember(const std::string& record, const std::string& version, const OwnerVoices& replies);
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
  // Who has which hint, by a hash of both: a few MB at most. It only spares questions.
  static constexpr size_t kRememberedMax = size_t{1} << 20;
  absl::flat_hash_set<uint64_t> acknowledged_;
  CoroutineScope scope_{parts_.context->control};
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_HINTED_HANDOFF_H_
