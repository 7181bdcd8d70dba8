// One RocksDB with the values, applied indexes and deduplication tables of all local replicas.
//
// It has no write-ahead log. A command's changes, its applied index and its deduplication row go
// into one ApplyBatch, and so into one memtable. They become durable when that is flushed: by
// RocksDB itself, by Flush(), or at a clean close. A crash rolls all replicas back to the same
// batch boundary. The caller must then replay the Raft log after the stored applied index, so the
// log must never be truncated beyond what is flushed.
#ifndef SERVER_STORAGE_DATA_STORE_H_
#define SERVER_STORAGE_DATA_STORE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"
#include "server/storage/apply_batch.h"
#include "server/storage/flush_marks.h"
#include "server/storage/key_order.h"
#include "server/storage/store_options.h"
#include "server/storage/version.h"

namespace rocksdb {
struct ReadOptions;
class Cache;
class DB;
class Snapshot;
}  // namespace rocksdb

namespace quorate {

class SnapshotReader;
class StagedSnapshot;

struct StoredValue {
  Version version{};
  std::string value{};
  uint64_t expiry_us = 0;  // 0: never
  bool deleted = false;    // ValueRecord::deleted
  Version follows{};       // NewValue::follows
  size_t value_bytes = 0;  // the value's size, even if the value is omitted
};

// The earliest rows of a replica's expiry index.
struct ExpiryRows {
  struct Row {
    uint64_t due_us = 0;
    std::string key{};
  };
  std::vector<Row> rows;
  uint64_t next_due_us = 0;  // the time of the following row; 0 if there is none
};

// A stored row of the deduplication table.
struct StoredRequestRow {
  internal::v1::RequestRow row;
  uint64_t record = 0;  // the record that holds this row, and perhaps others
};

// A point-in-time view of the store. It must not outlive the store. Any thread may use it.
class DataSnapshot {
 public:
  DataSnapshot(DataSnapshot&& other) noexcept;
  DataSnapshot& operator=(DataSnapshot&& other) noexcept;
  ~DataSnapshot();

 private:
  friend class DataStore;
  friend class SnapshotReader;
  DataSnapshot(rocksdb::DB* db, const rocksdb::Snapshot* snapshot) : db_(db), snapshot_(snapshot) {}
  void Release();

  rocksdb::DB* db_;
  const rocksdb::Snapshot* snapshot_;
};

struct DataPageRequest {
  std::string_view begin{};  // inclusive
  std::string_view end{};    // exclusive; empty: to the end
  uint64_t limit = 0;        // the most entries, not counting tombstones; 0 is taken as 1
  size_t bytes_max = 0;      // of keys and values; one entry always fits
  // Values are still read from disk, so such a page also ends after 16 MiB of them.
  bool keys_only = false;
  // If set, it is polled, and the page ends early (DataPage::through) when it returns true or after
  // very many deleted keys.
  std::function<bool()> is_time_up{};
  KeyOrder order{};
  // Records that expire by then are skipped like deleted keys.
  uint64_t expired_through_us = 0;
};

struct DataPage {
  struct Entry {
    std::string key{};
    StoredValue stored{};  // value empty with keys_only
  };

  // Returns where the next page in ascending order begins, or nothing after the last.
  [[nodiscard]] std::string NextKey() const {
    return more ? (through.empty() ? entries.back().key : through) + '\0' : "";
  }

  std::vector<Entry> entries;
  // There may be more keys within the bounds.
  bool more = false;
  // The last key scanned, if the page ended early. If empty, that is the last entry's key.
  std::string through{};
};

struct ReplicaChecksum {
  // XXH3 over each key, version, expiry and value, in order and in parts
  // (docs/internals/formats.md). Equal content gives an equal hash on any node.
  uint64_t hash = 0;
  uint64_t keys = 0;

  friend bool operator==(const ReplicaChecksum&, const ReplicaChecksum&) = default;
};

// The state of an incremental checksum, which lets other tasks run between its parts.
struct ChecksumProgress {
  ReplicaChecksum sum;  // of what was read
  std::string next;     // the key at which to resume
  bool complete = false;
};

// An estimate of a replica's size, from reading some of its records.
struct SampledSize {
  // The whole replica's number of keys, and the bytes of its keys and values.
  uint64_t keys = 0;
  uint64_t bytes = 0;
  // True if all records were read. Otherwise the numbers are extrapolated from file sizes.
  bool exact = false;
};
struct SampleBounds {
  uint64_t keys_max = UINT64_MAX;
  uint64_t bytes_max = UINT64_MAX;
  // The limit on consecutive deleted keys to skip; 0 is unlimited.
  uint64_t deleted_max = 0;
  // Values that expire by this time are not counted; 0 counts all.
  uint64_t now_us = 0;
  // Optional. Sampling stops when it becomes true.
  const std::atomic<bool>* cancelled = nullptr;
};

// Adds the replica and the start of the key to an error's message.
[[nodiscard]] absl::Status LocateError(const absl::Status& status, ReplicaId replica,
                                       std::string_view key);

// Owned by the node, which destroys it after all its users. Any thread may call any method, but
// only one at a time (its apply loop) may write to a given replica.
//
// Reads return kUnavailable if the disk fails. For a damaged record they return kDataLoss, naming
// replica and key; that replica must then stop serving and be rebuilt.
class DataStore {
 public:
  // store_options.h lists the errors.
  static absl::StatusOr<std::unique_ptr<DataStore>> Open(const StoreOptions& options);
  // Flushes what is in memory.
  ~DataStore();
  DataStore(const DataStore&) = delete;
  DataStore& operator=(const DataStore&) = delete;

  // Returns nothing if the key does not exist.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> Get(ReplicaId replica,
                                                               std::string_view key) const;
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> Get(const DataSnapshot& snapshot,
                                                               ReplicaId replica,
                                                               std::string_view key) const;
  // Like Get, but returns kUnavailable rather than block on the disk.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> GetFromMemory(
      ReplicaId replica, std::string_view key) const;
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> GetFromMemory(
      const DataSnapshot& snapshot, ReplicaId replica, std::string_view key) const;
  // Like Get, as if `pending` were applied. It omits a value larger than `value_bytes_max`.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> GetWithPending(
      ReplicaId replica, std::string_view key, const ApplyBatch& pending,
      size_t value_bytes_max) const;
  // Returns whether GetWithPending would not wait for the disk. `pending` may be null. It keeps the
  // record found last, so that GetWithPending need not search for it again.
  [[nodiscard]] bool IsInMemory(ReplicaId replica, std::string_view key, ApplyBatch* pending) const;
  // Brings the key's record into the cache, and returns the size of its value. Errors are ignored.
  size_t Prefetch(ReplicaId replica, std::string_view key) const;
  struct ExpiryQuery {
    uint64_t from_us = 0;  // a lower bound on all rows, which avoids scanning deleted ones
    uint64_t through_us = 0;
    size_t rows_max = 0;
    // If not 0, the search ends here, and this is `next_due_us` unless there is an earlier row.
    uint64_t before_us = 0;
  };
  [[nodiscard]] absl::StatusOr<ExpiryRows> ReadExpiryRows(ReplicaId replica,
                                                          const ExpiryQuery& query) const;

  // Writes the batch atomically. It is visible on return and durable after the next flush. After an
  // error, the caller must stop applying until the process restarts.
  absl::Status Apply(ApplyBatch& batch);

  [[nodiscard]] DataSnapshot Snapshot() const;
  [[nodiscard]] absl::StatusOr<DataPage> ReadPage(const DataSnapshot& snapshot, ReplicaId replica,
                                                  const DataPageRequest& request) const;
  // Passes the change rows after `after_stamp` to `take`, in order, until it returns false.
  absl::Status ReadChanges(const DataSnapshot& snapshot, ReplicaId replica, uint64_t after_stamp,
                           const std::function<bool(const internal::v1::ChangeRow&)>& take) const;
  // Like LoadMeta, but returns an empty message if none is stored.
  [[nodiscard]] absl::StatusOr<internal::v1::ReplicaMeta> ReadMeta(const DataSnapshot& snapshot,
                                                                   ReplicaId replica) const;
  // Reads the whole replica, so call it on the background loop.
  [[nodiscard]] absl::StatusOr<ReplicaChecksum> Checksum(const DataSnapshot& snapshot,
                                                         ReplicaId replica) const;
  // Adds about the next megabyte to `progress`. The complete sum equals that of Checksum.
  absl::Status AddToChecksum(const DataSnapshot& snapshot, ReplicaId replica,
                             ChecksumProgress* progress) const;

  // Returns nothing if the replica has applied nothing, or lost it unflushed in a crash.
  [[nodiscard]] absl::StatusOr<std::optional<internal::v1::ReplicaMeta>> LoadMeta(
      ReplicaId replica) const;
  // Returns the deduplication rows in log order, starting at `from` (ReplicaMeta.requests_from).
  [[nodiscard]] absl::StatusOr<std::vector<StoredRequestRow>> LoadRequestRows(
      ReplicaId replica, uint64_t from = 0) const;
  // Reads a record that ReplicaMeta.transactions lists. A missing one is kDataLoss.
  [[nodiscard]] absl::StatusOr<internal::v1::TransactionRecord> LoadTransaction(
      ReplicaId replica, uint64_t index) const;
  // Returns a text (state_row.h), empty if none is stored. The replica must not be applying.
  [[nodiscard]] absl::StatusOr<std::string> LoadClusterState(ReplicaId replica) const;

  // Returns the ids of all replicas with records, ascending, so that orphans can be removed.
  [[nodiscard]] absl::StatusOr<std::vector<ReplicaId>> ListReplicas() const;
  // Durably removes a replica's records. It is idempotent, and flushes, so use the background loop.
  // Without `flushes`, a crash before the next flush brings the records back.
  absl::Status DestroyReplica(ReplicaId replica, bool flushes = true);
  // Compacts a destroyed replica's range now, if a copy would otherwise lack room. If that fails,
  // the SpaceReclaimer tries again. Blocks on the disk.
  void FreeSpaceOf(ReplicaId destroyed) const;

  // ---- Snapshots for other replicas (replica_snapshot.h, staged_snapshot.h).

  // Returns kNotFound if the replica has never applied anything.
  absl::StatusOr<std::unique_ptr<SnapshotReader>> ReadReplica(ReplicaId replica) const;
  // Creates the first file for an incoming snapshot, ready for its first chunk. Blocks on the disk.
  absl::StatusOr<std::unique_ptr<StagedSnapshot>> StageSnapshot(ReplicaId replica);
  // Atomically and durably replaces the replica's records with a finished snapshot. Call it on the
  // apply loop. As with Apply, nothing more may be applied after an error.
  absl::Status InstallSnapshot(StagedSnapshot& snapshot);

  // Drops the cached blocks that no read is using.
  void EmptyBlockCache();

  // Everything applied before the call is durable on return. Blocks on the disk.
  absl::Status Flush();
  // Returns the highest applied index known to be flushed, or 0. The log is no longer needed up to
  // that index. The call is cheap.
  [[nodiscard]] raft::LogIndex FlushedIndex(ReplicaId replica) const {
    return raft::LogIndex(marks_->Get(replica));
  }
  // Returns the replica's size in SST files, accurate to a block, or that of an incoming snapshot
  // if larger. It may read the disk, so call it on the background loop.
  [[nodiscard]] uint64_t ApproximateBytes(ReplicaId replica) const;
  [[nodiscard]] uint64_t ApproximateChangeBytes(ReplicaId replica) const;  // of its kept changes
  // Reads as much as `bounds` allows, so do not call it on a loop that serves requests.
  [[nodiscard]] absl::StatusOr<SampledSize> Sample(ReplicaId replica,
                                                   const SampleBounds& bounds) const;
  // TakeRemovals returns how many values each replica has deleted since the last call, or
  // kAllRemoved for a replica that was destroyed, or replaced by a snapshot.
  static constexpr uint64_t kAllRemoved = uint64_t{1} << 48;
  [[nodiscard]] std::map<ReplicaId, uint64_t> TakeRemovals();
  // For the SpaceReclaimer, which compacts records but never changes them.
  [[nodiscard]] rocksdb::DB* rocks() const { return db_.get(); }
  // Reads a property listed in rocks_metrics.h.
  [[nodiscard]] uint64_t RocksProperty(const std::string& property) const;

 private:
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> GetBy(
      const rocksdb::ReadOptions& options, ReplicaId replica, std::string_view key,
      size_t value_bytes_max = SIZE_MAX) const;
  DataStore() = default;
  absl::Status CheckFormat(const std::string& path);
  absl::Status WriteFormat(const std::string& key, const std::string& format,
                           const std::string& path);
  [[nodiscard]] absl::StatusOr<std::optional<std::string>> GetRecord(const std::string& key) const;

  absl::Status ClearStage() const;
  void NoteRemovals(ReplicaId replica, uint64_t values);

  StoreOptions options_;
  std::shared_ptr<rocksdb::Cache> cache_;
  std::shared_ptr<FlushMarks> marks_;
  std::atomic<uint64_t> staged_{0};  // counts staged snapshots, to name their files
  Mutex removals_mutex_;
  std::map<ReplicaId, uint64_t> removals_ ABSL_GUARDED_BY(removals_mutex_);
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_DATA_STORE_H_
