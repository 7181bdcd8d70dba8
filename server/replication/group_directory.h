// Per-group state that any thread can read without going through a worker.
#ifndef SERVER_REPLICATION_GROUP_DIRECTORY_H_
#define SERVER_REPLICATION_GROUP_DIRECTORY_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "server/replication/lease_view.h"
#include "server/replication/replica_stats.h"
#include "server/replication/standing.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A replica's metrics, up to about a second old. The apply loop writes those from request_rows on,
// and the group's worker the rest.
struct GroupStats {
  std::atomic<kv::v1::ReplicaRole> role{kv::v1::REPLICA_ROLE_UNSPECIFIED};
  std::atomic<bool> quarantined{false};
  std::atomic<bool> returning{false};
  std::atomic<bool> quiet{false};
  std::atomic<uint64_t> term{0};
  std::atomic<uint64_t> apply_lag{0};
  std::atomic<uint64_t> commit_lag{0};
  std::atomic<uint64_t> follower_lag{0};
  std::atomic<uint64_t> log_bytes{0};
  std::atomic<uint64_t> open_writes{0};
  std::atomic<uint64_t> open_reads{0};
  std::atomic<uint64_t> request_rows{0};
  std::atomic<uint64_t> request_memory_bytes{0};
  std::atomic<uint64_t> oldest_request_us{0};
  std::atomic<uint64_t> newest_request_us{0};
  std::atomic<uint64_t> deletions{0};
  std::atomic<MonotonicTime> due_at{MonotonicTime::max()};
};

// The published state of one group. Its worker writes it, unless noted otherwise.
struct GroupSlot {
  explicit GroupSlot(GroupId group_id) : group(group_id) {}

  // Moves `time_zero` back to `zero` if it is later. Any thread may call it.
  void CatchUpTime(MonotonicTime zero) {
    if (zero < time_zero.load(std::memory_order_relaxed)) {
      time_zero.store(zero, std::memory_order_relaxed);
    }
  }

  const GroupId group;
  // Null unless a replica is in service.
  std::atomic<std::shared_ptr<const Standing>> standing;
  LeaseSlot lease;
  // The apply loop writes this. It is next to the lease because lease reads load both.
  PositionSlot applied;
  // The apply loop sets this while the store may be ahead of `applied`.
  std::atomic<bool> is_storing{false};
  // The local steady time at which the group time would have been zero had it never paused. It may
  // be too late, but not too early. The apply loop writes it once the replica runs.
  std::atomic<MonotonicTime> time_zero{};
  // At least ReplicaMeta.expired_through_us. The apply loop writes it.
  std::atomic<uint64_t> expired_through_us{0};
  // StopCounter::misses_stop: the group time may be behind by any amount.
  std::atomic<bool> misses_stop{false};
  // A filter of the keys with intents (TransactionTable::FilterBit). The apply loop sets a bit
  // before it answers the prepare, and clears it only when the resolved write is in the store.
  std::atomic<uint64_t> intent_filter{0};
  // ReplicaState::IsClosed. The apply loop writes it before it answers a fence.
  std::atomic<bool> closed{false};
  // The host copies this from the ReplicaSpec.
  std::atomic<bool> is_cache{false};
  // The term in which the replica here leads, or 0.
  std::atomic<uint64_t> led_term{0};
  // This node has a replica of the group, or is about to start one. The host writes this.
  std::atomic<bool> wanted{false};
  // The host copies this from the ReplicaSpec.
  std::atomic<uint64_t> changes_ms{0};
  // As in the ReplicaSpec, for the ReaderPool.
  std::atomic<uint64_t> keyspace_id{0};
  std::atomic<size_t> value_bytes_max{0};
  // The leader's node, or 0 if it is unknown.
  std::atomic<NodeId> leader_node{};
  // Counts outgoing snapshots from when SnapshotSender opens them until the worker learns that they
  // ended. Their receivers will need the log entries that follow.
  std::atomic<uint32_t> snapshots_open{0};
  // The total size of the group's live WriteRequests.
  std::atomic<size_t> write_bytes{0};
  GroupStats stats;

  GroupSlot* next = nullptr;  // set before the slot is published, then constant
};

// Maps groups to slots. Lookups are lock-free, so requests on network threads never block each
// other. Slots are never freed and group ids never reused, so there is one slot, of about 300
// bytes, for every group that the node has held since it started.
class GroupDirectory {
 public:
  GroupDirectory() = default;
  ~GroupDirectory();
  GroupDirectory(const GroupDirectory&) = delete;
  GroupDirectory& operator=(const GroupDirectory&) = delete;

  // Returns null if the node never held the group.
  [[nodiscard]] GroupSlot* Find(GroupId group) const;
  GroupSlot* FindOrMake(GroupId group) ABSL_LOCKS_EXCLUDED(making_);

  // Returns the stats of the `wanted` groups, sorted by group.
  [[nodiscard]] std::vector<ReplicaStats> Stats() const;
  // Returns the known leaders of the `wanted` groups.
  [[nodiscard]] std::map<GroupId, NodeId> Leaders() const;

 private:
  static constexpr size_t kBuckets = 4096;  // consecutive ids spread evenly

  // Heads of lists that only grow at the front.
  std::array<std::atomic<GroupSlot*>, kBuckets> buckets_{};
  Mutex making_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_GROUP_DIRECTORY_H_
