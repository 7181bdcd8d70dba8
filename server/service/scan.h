#ifndef SERVER_SERVICE_SCAN_H_
#define SERVER_SERVICE_SCAN_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/backoff.h"
#include "common/mutex.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/service/scan_merger.h"
#include "server/service/service_context.h"

namespace quorate {

struct ScanPlan {
  std::shared_ptr<const ClusterView> view;
  // These point into `view`.
  std::vector<const kv::v1::PartitionPlacement*> partitions;
  // The same partitions in a quorum keyspace. It is empty for raft.
  std::vector<QuorumPartition> quorum{};
  std::string begin;  // inclusive
  std::string end;    // exclusive; empty: to the end
  uint64_t limit = 1;
  size_t page_bytes = 1;
  bool keys_only = false;
  KeyOrder order{};
  MonotonicTime deadline;
  // In a raft keyspace, lets any replica serve, preferably the local one. `bound`, if set, limits
  // the staleness.
  bool from_replicas = false;
  std::optional<Duration> bound{};
  // See CallContext::given_up.
  std::shared_ptr<std::atomic<bool>> given_up{};
};

// Reads one page of a scan. It fetches a share of the page from each partition's leader, a limited
// number at a time, and merges them. A failed share is retried at the hinted leader or the next
// owner until the deadline. A share reads only what the page can still hold, and the page is as
// stale as its oldest share. Reading stops when the scan fails or its caller is gone.
//
// A short scan first asks each partition for a little more than its even part of the limit. Those
// that hold more of the page are read once more, with the whole limit, if time remains.
//
// A share skips deleted keys for a limited time. The page then ends, possibly empty, so that the
// caller learns in time where to resume.
//
// It keeps itself alive until it is done, and is thread-safe.
class ScanOperation : public std::enable_shared_from_this<ScanOperation> {
 public:
  // `context` outlives it. `done` is called once, by the deadline, on any thread.
  static void Run(const ServiceContext* context, ScanPlan plan, Callback<PageAnswer> done);

 private:
  // Limits the shares in flight, and so the memory, since each holds at least one value.
  static constexpr size_t kParallelMax = 16;
  // The timeout of an attempt at a share doubles with each retry, in case the page is slow.
  static constexpr Backoff kAttemptTimeout{.first = std::chrono::seconds(1),
                                           .max = std::chrono::seconds(64)};
  static constexpr Duration kRetryDelay = std::chrono::milliseconds(30);
  // The total time for skipping deleted keys, capped at half the timeout. Clients try another node
  // after a second. Shares that are read again get half as much on top.
  static constexpr Duration kSearchTime = std::chrono::milliseconds(500);
  static constexpr size_t kShareBytesMin = 4096;

  struct Share {
    size_t partition = 0;
    NodeId node{};  // to ask next
    uint32_t attempts = 0;
    uint64_t limit = 0;
    std::string after{};  // if not empty, all keys up to this one are deleted
    MonotonicTime search_until{};
  };

  ScanOperation(const ServiceContext* context, ScanPlan plan, Callback<PageAnswer> done);

  // Returns how many round trips these shares take in a row, and at least one.
  [[nodiscard]] static int64_t RoundsOf(size_t shares) {
    return shares == 0 ? 1 : static_cast<int64_t>(1 + (shares - 1) / kParallelMax);
  }

  // Starts shares up to the limit. An inline answer continues the running call without recursing.
  void Pump();
  // Returns nullopt if no partition is left to ask for now.
  [[nodiscard]] std::optional<Share> NextShare() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  [[nodiscard]] PageAnswer TakePage() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Fetch(const Share& share);
  void FetchFromReplica(const Share& share, PageQuery query, MonotonicTime until);
  void FetchFromNode(const Share& share, internal::v1::ReadPageRequest request,
                     MonotonicTime until);
  [[nodiscard]] NodeId FirstNodeOf(size_t partition) const;
  [[nodiscard]] bool SeemsAlive(NodeId node_id) const;
  // Returns the first node from index `first` on that seems alive, or else the one at `first`.
  [[nodiscard]] NodeId LiveNodeFrom(const std::vector<NodeId>& nodes, size_t first) const;
  // Returns the nodes to try in turn. For a weak read, the nearest come first.
  [[nodiscard]] std::vector<NodeId> CandidatesOf(const kv::v1::PartitionPlacement& placement) const;
  [[nodiscard]] PageQuery QueryOf(const Share& share);
  // Returns when a share must stop skipping deleted keys, to leave time for the later ones.
  [[nodiscard]] MonotonicTime SearchTimeBefore(size_t later_shares) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnPage(Share share, absl::StatusOr<PageAnswer> page);
  // Returns true if more keys may follow and time remains. It is false in raft keyspaces, where a
  // partition's page reads one snapshot and uses the whole search time itself.
  [[nodiscard]] bool ShouldContinue(const Share& share, const PageAnswer& page) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `leader` is 0 if the error had no leader hint.
  void Retry(Share share, NodeId leader, const absl::Status& why);
  void Finish(absl::StatusOr<PageAnswer> page);

  const ServiceContext* const context_;
  const ScanPlan plan_;
  const size_t share_bytes_;
  const MonotonicTime begun_;
  const std::shared_ptr<std::atomic<bool>> given_up_;

  Mutex mutex_;
  MonotonicTime search_until_ ABSL_GUARDED_BY(mutex_);
  ScanMerger merger_ ABSL_GUARDED_BY(mutex_);
  size_t next_ ABSL_GUARDED_BY(mutex_) = 0;
  std::set<size_t> to_read_again_ ABSL_GUARDED_BY(mutex_);
  size_t inflight_ ABSL_GUARDED_BY(mutex_) = 0;
  bool pumping_ ABSL_GUARDED_BY(mutex_) = false;
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<Duration> age_ ABSL_GUARDED_BY(mutex_) = Duration::zero();
  // The last share's log position, which is the page's if there is only one share.
  struct {
    uint32_t era = 0;
    uint64_t index = 0;
  } position_ ABSL_GUARDED_BY(mutex_);
  std::set<NodeId> owners_ ABSL_GUARDED_BY(mutex_);
  std::set<NodeId> stand_ins_ ABSL_GUARDED_BY(mutex_);
  std::string region_ ABSL_GUARDED_BY(mutex_);
  TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;  // the deadline timer, cancelled by Finish
  Callback<PageAnswer> done_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SCAN_H_
