// One RocksDB with the Raft logs and hard states of all groups, and the node's own records. Every
// write is fsynced, except for the entries of groups that opt out.
#ifndef SERVER_STORAGE_LOG_STORE_H_
#define SERVER_STORAGE_LOG_STORE_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/mutex.h"
#include "raft/config.h"
#include "raft/types.h"
#include "server/storage/group_log.h"
#include "server/storage/log_append.h"
#include "server/storage/lost_writes_mark.h"
#include "server/storage/store_options.h"

namespace rocksdb {
class DB;
class Status;
class WriteBatch;
}  // namespace rocksdb

namespace quorate {

class ManifestMark;

struct LogHead;
struct StateRecord;

struct LogGroupInfo {
  GroupId group;
  // The replica that owns the log, or zero if nothing was ever appended.
  ReplicaId replica;
};

// Owned by the node. It outlives the log writer and all GroupLogs. Any thread may call a method
// unless its comment says otherwise.
//
// The first failed write poisons the store: all later writes return the same error until the
// process restarts, because the disk's content is then unknown (Rebello et al., ATC 2020). Reads
// still work. If earlier writes were unsynced, a LostWritesMark warns the next process.
class LogStore {
 public:
  // store_options.h lists the errors. A torn tail of the write-ahead log was never acknowledged and
  // is discarded. Damage before the tail gives kDataLoss.
  static absl::StatusOr<std::unique_ptr<LogStore>> Open(const StoreOptions& options);
  ~LogStore();
  LogStore(const LogStore&) = delete;
  LogStore& operator=(const LogStore&) = delete;

  // Reads and verifies a group's whole log (checksums, gaps, term order). A group without records
  // gets an empty log with the membership `founding`, which has no voters for a joining replica. A
  // stored membership overrides `founding`. The group must not be open already.
  // On kDataLoss, quarantine the group. kFailedPrecondition means that the log belongs to another
  // incarnation; call DestroyGroup first.
  //
  // `life` counts the machine's power losses. If the log's raft::HardState::life is lower, it is
  // raised. Unless the log is new or `all_synced`, it may then have lost entries: it ends at its
  // first gap, and the replica is durably marked as returning (raft/lives.h).
  absl::StatusOr<std::shared_ptr<GroupLog>> OpenGroup(GroupId group, ReplicaId replica,
                                                      const raft::Configuration& founding,
                                                      uint64_t life = 0, bool all_synced = false);

  // Writes all appends, in order, as one batch, which the GroupLogs show on return. If any asks for
  // an fsync, that covers all earlier writes too, and DurableBatch() advances. Appends to groups
  // that are no longer open are dropped. An append that leaves a gap aborts the process.
  // Call it on the log writer's loop, unless no worker owns the group yet.
  absl::Status Append(absl::Span<const LogAppend> appends);

  // Makes all earlier appends durable and advances DurableBatch(). Log writer's loop only.
  absl::Status Sync();
  // Returns true if an earlier process may have lost unsynced writes without a power loss. It stays
  // true until ClearLostWrites, which is durable on return.
  [[nodiscard]] absl::StatusOr<bool> MayHaveLostWrites() const { return lost_writes_->IsSet(); }
  absl::Status ClearLostWrites() { return lost_writes_->Clear(); }

  // Returns true if the last write was not fsynced.
  [[nodiscard]] bool HasUnsynced() const { return unsynced_.load(); }

  // Closes the group and durably deletes its log. It is idempotent and blocks on the disk.
  absl::Status DestroyGroup(GroupId group);

  // Closes the group if it is open: later appends are dropped, and its GroupLog appears empty. The
  // log stays on disk, and OpenGroup can read it again.
  void CloseGroup(GroupId group);

  // Closes the group and durably reassigns its log to `to`. Blocks on the disk. Returns kDataLoss
  // if the log's head is damaged, and kNotFound if nothing was ever appended.
  absl::Status ReassignGroup(GroupId group, ReplicaId to);

  // Returns the replica that owns the log, zero if nothing was ever appended, or kDataLoss if the
  // log's head is damaged. Blocks on the disk.
  [[nodiscard]] absl::StatusOr<ReplicaId> OwnerOf(GroupId group) const;

  // Returns every group that has a record on disk, sorted by id.
  [[nodiscard]] absl::StatusOr<std::vector<LogGroupInfo>> ListGroups() const;

  // Writes and fsyncs one of the node's own records (node_records.h). The same write raises
  // DurableBatch() to at least `batch_at_least`.
  absl::Status PutNodeRecord(std::string_view name, std::string_view bytes,
                             uint64_t batch_at_least = 0);
  // Writes the records atomically.
  absl::Status WriteNodeRecords(const std::vector<StateRecord>& records);
  [[nodiscard]] absl::StatusOr<std::optional<std::string>> GetNodeRecord(
      std::string_view name) const;

  // Returns the number of the last durable batch in this data directory. Each synced Append and
  // each Sync adds one, across restarts. Peers use it to detect a disk rollback, so it must not
  // count writes that a power loss could undo.
  [[nodiscard]] uint64_t DurableBatch() const { return durable_batch_.load(); }
  // Returns OK, or the error that poisoned the store.
  [[nodiscard]] absl::Status Health() const;
  // Returns how many runs of entries the cache tracks, which is at most 65,536.
  [[nodiscard]] size_t CachedRuns() const;
  // Returns the number of range deletions in the memtable, which slow down every read. It stays
  // below 256, apart from those of a single Append.
  [[nodiscard]] size_t RangeDeletionsInMemory() const;
  // Returns the size of the entries of all open groups. It waits for a write in progress.
  [[nodiscard]] uint64_t EntryBytes() const;
  // For the SpaceReclaimer, which compacts records but never changes them.
  [[nodiscard]] rocksdb::DB* rocks() const { return db_.get(); }
  // Reads a property listed in rocks_metrics.h.
  [[nodiscard]] uint64_t RocksProperty(const std::string& property) const;

 private:
  // A run of cached entries, in the order of arrival over all groups.
  struct CachedRun {
    std::weak_ptr<GroupLog> log;
    raft::LogIndex last;
  };

  LogStore() = default;
  absl::Status LoadDurableBatch();
  absl::Status CheckFormat(const std::string& path);
  void Poison(const rocksdb::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  absl::Status Write(rocksdb::WriteBatch& batch, bool sync)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  // Counts the range deletions of a successful write, and starts a flush at the limit.
  void BoundRangeDeletions(size_t added) ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  void PublishAppends(absl::Span<const LogAppend> appends)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  void EvictCache() ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  [[nodiscard]] absl::StatusOr<std::optional<LogHead>> ReadHead(GroupId group) const;
  void Forget(GroupId group) ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);

  std::unique_ptr<ManifestMark> manifest_;
  std::unique_ptr<rocksdb::DB> db_;
  std::optional<LostWritesMark> lost_writes_;
  size_t cache_bytes_max_ = 0;
  std::atomic<uint64_t> durable_batch_{0};
  // Changed under write_mutex_.
  std::atomic<bool> unsynced_{false};

  // Held while a batch is written, so that a group's destruction and its last append have an order.
  // Workers never take it after start-up.
  mutable Mutex write_mutex_;
  std::map<GroupId, std::shared_ptr<GroupLog>> groups_ ABSL_GUARDED_BY(write_mutex_);
  // The groups that this process destroyed and has not reopened. Reopening one skips the disk,
  // which may still have the damaged block for which the group was destroyed.
  std::set<GroupId> destroyed_ ABSL_GUARDED_BY(write_mutex_);
  std::deque<CachedRun> cached_runs_ ABSL_GUARDED_BY(write_mutex_);
  size_t cached_bytes_ ABSL_GUARDED_BY(write_mutex_) = 0;
  size_t range_deletions_ ABSL_GUARDED_BY(write_mutex_) = 0;

  mutable Mutex health_mutex_;
  absl::Status poison_ ABSL_GUARDED_BY(health_mutex_);
};

}  // namespace quorate

#endif  // SERVER_STORAGE_LOG_STORE_H_
