// One page of a scan over one or more partitions.
#ifndef SERVER_SERVICE_SCAN_H_
#define SERVER_SERVICE_SCAN_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/service/scan_merger.h"
#include "server/service/service_context.h"

namespace quorate {

struct ScanPlan {
  std::shared_ptr<const ClusterView> view;
  // Of the view.
  std::vector<const kv::v1::PartitionPlacement*> partitions;
  // The same, in quorum keyspaces; else empty.
  std::vector<QuorumPartition> quorum{};
  std::string begin;  // inclusive
  std::string end;    // exclusive; empty: to the end
  uint64_t limit = 1;
  size_t page_bytes = 1;
  bool keys_only = false;
  KeyOrder order{};
  MonotonicTime deadline;
  // Raft keyspaces: any replica may serve, the one on this node first, with pages that are at most
  // so old. Unset `bound`: however old.
  bool from_replicas = false;
  std::optional<Duration> bound{};
  // CallContext's.
  std::shared_ptr<std::atomic<bool>> given_up{};
};

// Asks each partition's leader for a share of the page, a bounded number at a time, and merges what
// comes. A share that fails is asked for again, of the leader that the refusal names or of the next
// owner, until the deadline; a share costs its partition only what the page can still hold. The
// page is as old as its oldest share. Once the scan has failed, or its caller has gone, shares that
// are still to be read are not.
//
// Where there are only deleted keys a share goes on behind them, for a while: then the page ends
// where it is, perhaps without an entry, so that its caller hears in good time from where to go on.
//
// Keeps itself alive until it is done. Any thread.
class ScanOperation : public std::enable_shared_from_this<ScanOperation> {
 public:
  // `context` outlives it. `done` is called once, by the deadline, on any thread.
  static void Run(const ServiceContext* context, ScanPlan plan, Callback<PageAnswer> done);

 private:
  // Shares under way at once: bounds memory, since each holds at least one value.
  static constexpr size_t kParallelMax = 16;
  // The first; each further one of a share has twice as long, since the page may need it.
  static constexpr Duration kAttemptTimeout = std::chrono::seconds(1);
  static constexpr Duration kRetryDelay = std::chrono::milliseconds(30);
  // In all, of half of the time there is at most. Clients ask another node after a second.
  static constexpr Duration kSearchTime = std::chrono::milliseconds(500);
  static constexpr size_t kShareBytesMin = 4096;

  struct Share {
    size_t partition = 0;
    NodeId node{};  // to ask next
    uint32_t attempts = 0;
    std::string after{};  // all keys up to this one are deleted; empty: none was looked at
    MonotonicTime search_until{};
  };

  ScanOperation(const ServiceContext* context, ScanPlan plan, Callback<PageAnswer> done);

  // Begins shares while there are any and room. Not recursive: answers that come at once only make
  // the running call go on.
  void Pump();
  void Fetch(const Share& share);
  void FetchFromReplica(const Share& share, PageQuery query, MonotonicTime until);
  void FetchFromNode(const Share& share, internal::v1::ReadPageRequest request,
                     MonotonicTime until);
  [[nodiscard]] NodeId FirstNodeOf(size_t partition) const;
  [[nodiscard]] bool SeemsAlive(NodeId node_id) const;
  // The first of the owners, from that one on, that seems alive; else that one.
  [[nodiscard]] NodeId OwnerFrom(const kv::v1::PartitionPlacement& placement, int first) const;
  [[nodiscard]] PageQuery QueryOf(const Share& share);
  // The shares that are still to come need their part of the time.
  [[nodiscard]] MonotonicTime SearchTimeOf(size_t partition) const;
  void OnPage(Share share, absl::StatusOr<PageAnswer> page);
  // There may be something behind what the page looked at, and time to see. Not in raft keyspaces,
  // where a page of a partition is of one moment, and searches for all of that time by itself.
  [[nodiscard]] bool GoesOn(const Share& share, const PageAnswer& page) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `leader`: 0 when the refusal named none.
  void Retry(Share share, NodeId leader, const absl::Status& why);
  void Finish(absl::StatusOr<PageAnswer> page);

  const ServiceContext* const context_;
  const ScanPlan plan_;
  const size_t share_bytes_;
  const MonotonicTime search_until_;
  const std::shared_ptr<std::atomic<bool>> given_up_;

  Mutex mutex_;
  ScanMerger merger_ ABSL_GUARDED_BY(mutex_);
  size_t next_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t under_way_ ABSL_GUARDED_BY(mutex_) = 0;
  bool pumping_ ABSL_GUARDED_BY(mutex_) = false;
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<Duration> age_ ABSL_GUARDED_BY(mutex_) = Duration::zero();
  // Of the last share: where there is but one, the page's.
  struct {
    uint32_t era = 0;
    uint64_t index = 0;
  } position_ ABSL_GUARDED_BY(mutex_);
  std::set<NodeId> owners_ ABSL_GUARDED_BY(mutex_);
  std::set<NodeId> stand_ins_ ABSL_GUARDED_BY(mutex_);
  TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;  // of the deadline; goes with the answer
  Callback<PageAnswer> done_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SCAN_H_
