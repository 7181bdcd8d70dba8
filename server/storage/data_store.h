// The node's data: all replicas' values, applied indexes and request memories in one RocksDB.
//
// No write-ahead log. What a command changes goes into one ApplyBatch together with the applied
// index and the request row, hence into one memtable, and reaches the disk when that memtable is
// flushed: by RocksDB's own choice, by Flush(), or at a clean close. After a crash the store is as
// it was at some earlier batch boundary, the same one for all replicas; whoever applies must
// then apply the log again from the stored applied index + 1, and the log must not be truncated
// beyond what is flushed.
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
  bool deleted = false;    // Envelope::deleted
  Version follows{};       // NewValue::follows
  size_t value_bytes = 0;  // of DataStore::GetBehind: also where the value is left out
};

// The first rows of a replica's index of due times.
struct DueRows {
  struct Row {
    uint64_t due_us = 0;
    std::string key{};
  };
  std::vector<Row> rows;
  uint64_t next_due_us = 0;  // of the row behind them; 0: there is none
};

// A row of the request memory as it lies in the store.
struct StoredRequestRow {
  internal::v1::RequestRow row;
  uint64_t record = 0;  // which holds it, perhaps with others
};

// The store at one moment. Movable; must be gone before the store is. Any thread.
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
  uint64_t limit = 0;        // entries but tombstones; 0 is taken as 1
  size_t bytes_max = 0;      // of keys and values; one entry always fits
  // The values are read all the same, so that such a page ends behind 16 MiB of them too.
  bool keys_only = false;
  // Set: the page may end early (DataPage::through), behind very many deleted keys and as soon as
  // this says so; it is asked now and then.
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
  std::vector<Entry> entries;
  // There are further keys within the bounds, or may be.
  bool more = false;
  // The page ended early: all keys up to this one were looked at. Empty: up to the last entry.
  std::string through{};
};

struct ReplicaChecksum {
  // XXH3 over key, version, expiry and value of all keys in order, in parts
  // (docs/internals/formats.md): equal content, equal hash, on any node.
  uint64_t hash = 0;
  uint64_t keys = 0;

  friend bool operator==(const ReplicaChecksum&, const ReplicaChecksum&) = default;
};

// How far a checksum has got: it can be taken in parts, so that others get their turn between them.
struct ChecksumProgress {
  ReplicaChecksum sum;  // of what was read
  std::string next;     // the key to go on from
  bool complete = false;
};

// What a look at the first records of a replica has shown.
struct ReplicaSample {
  // Of the whole replica: its keys, and the bytes of these and their values.
  uint64_t keys = 0;
  uint64_t bytes = 0;
  // All were read. Else both are scaled by the share of its files that was.
  bool exact = false;
};
struct SampleBounds {
  uint64_t keys_max = UINT64_MAX;
  uint64_t bytes_max = UINT64_MAX;
  // Deleted keys that may be passed over in a row; 0: any number.
  uint64_t deleted_max = 0;
  // What expires by then does not count; 0: all does.
  uint64_t now_us = 0;
  // Ends it early once set. Null: nothing does.
  const std::atomic<bool>* cancelled = nullptr;
};

// Owned by the node, which closes it (destructor) after everything that uses it. Any thread may
// call anything; writes to one replica come from one thread at a time (the apply loop).
//
// Reads answer kDataLoss for a damaged record, naming replica and key: the replica is then not to
// be served but rebuilt. Other errors: kUnavailable (the disk failed).
class DataStore {
 public:
  // Errors: store_options.h.
  static absl::StatusOr<std::unique_ptr<DataStore>> Open(const StoreOptions& options);
  // Flushes what is in memory.
  ~DataStore();
  DataStore(const DataStore&) = delete;
  DataStore& operator=(const DataStore&) = delete;

  // Nothing: no such key.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> Get(ReplicaId replica,
                                                               std::string_view key) const;
  // The same for threads that must not wait: UNAVAILABLE where it would take the disk.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> GetFromMemory(
      ReplicaId replica, std::string_view key) const;
  // As it will be once `pending` is applied. A value of more than `value_bytes_max` is left out.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> GetBehind(ReplicaId replica,
                                                                     std::string_view key,
                                                                     const ApplyBatch& pending,
                                                                     size_t value_bytes_max) const;
  struct DueQuery {
    uint64_t from_us = 0;  // no row is earlier: traces of deleted ones need not be passed over
    uint64_t through_us = 0;
    size_t rows_max = 0;
  };
  [[nodiscard]] absl::StatusOr<DueRows> ReadDueRows(ReplicaId replica, const DueQuery& query) const;

  // All or nothing; visible on return, durable after the next flush. After an error nothing more
  // may be applied until the process restarts: the caller stops applying, for all replicas.
  absl::Status Apply(ApplyBatch& batch);

  [[nodiscard]] DataSnapshot Snapshot() const;
  [[nodiscard]] absl::StatusOr<DataPage> ReadPage(const DataSnapshot& snapshot, ReplicaId replica,
                                                  const DataPageRequest& request) const;
  // Shows `take` the rows behind that stamp, in their order, until it returns false.
  absl::Status ReadChanges(const DataSnapshot& snapshot, ReplicaId replica, uint64_t after_stamp,
                           const std::function<bool(const internal::v1::ChangeRow&)>& take) const;
  // As LoadMeta; an empty one where there is none.
  [[nodiscard]] absl::StatusOr<internal::v1::ReplicaMeta> ReadMeta(const DataSnapshot& snapshot,
                                                                   ReplicaId replica) const;
  // Reads the whole replica: background loop.
  [[nodiscard]] absl::StatusOr<ReplicaChecksum> Checksum(const DataSnapshot& snapshot,
                                                         ReplicaId replica) const;
  // Reads the next part, of about a megabyte. The same sum as Checksum's once complete.
  absl::Status AddToChecksum(const DataSnapshot& snapshot, ReplicaId replica,
                             ChecksumProgress* progress) const;

  // Nothing: the replica has never applied anything here (or not flushed it before a crash).
  [[nodiscard]] absl::StatusOr<std::optional<internal::v1::ReplicaMeta>> LoadMeta(
      ReplicaId replica) const;
  // In the order of their log index; those before `from` (ReplicaMeta.requests_from) are forgotten.
  [[nodiscard]] absl::StatusOr<std::vector<StoredRequestRow>> LoadRequestRows(
      ReplicaId replica, uint64_t from = 0) const;
  // A text of state_row.h; empty: none stored. Not while the replica applies.
  [[nodiscard]] absl::StatusOr<std::string> LoadClusterState(ReplicaId replica) const;

  // Incarnations that have any record here, ascending; for removing those that no placement names.
  [[nodiscard]] absl::StatusOr<std::vector<ReplicaId>> ListReplicas() const;
  // Removes all records of the replica, durably on return (it flushes: background loop).
  // Idempotent.
  absl::Status DestroyReplica(ReplicaId replica);

  // ---- Snapshots for other replicas (replica_snapshot.h, staged_snapshot.h).

  // Errors: NotFound, nothing was ever applied to it.
  absl::StatusOr<std::unique_ptr<SnapshotReader>> ReadReplica(ReplicaId replica) const;
  // Ready for its first chunk; blocks on the disk.
  absl::StatusOr<std::unique_ptr<StagedSnapshot>> StageSnapshot(ReplicaId replica);
  // The replica's records become those of the finished snapshot, all or nothing, and durable on
  // return. As with Apply, after an error nothing more may be applied. Apply loop.
  absl::Status InstallSnapshot(StagedSnapshot& snapshot);

  // Everything applied before the call is durable on return. Blocks on the disk.
  absl::Status Flush();
  // The replica's entries up to this index are in its durable data: a crash does not take them
  // back, and the log is no longer needed for them. 0: none are known to be. Cheap.
  [[nodiscard]] raft::LogIndex FlushedIndex(ReplicaId replica) const {
    return raft::LogIndex(marks_->Get(replica));
  }
  // What the replica takes in sorted files, to a block, or in a snapshot that is arriving. May read
  // from the disk: background loop.
  [[nodiscard]] uint64_t ApproximateBytes(ReplicaId replica) const;
  // Reads up to the bounds: not on a loop that serves requests.
  [[nodiscard]] absl::StatusOr<ReplicaSample> Sample(ReplicaId replica,
                                                     const SampleBounds& bounds) const;
  // Since the last call: how many values each replica has lost. Of one that was destroyed:
  // kAllRemoved.
  static constexpr uint64_t kAllRemoved = uint64_t{1} << 48;
  [[nodiscard]] std::map<ReplicaId, uint64_t> TakeRemovals();
  // For the SpaceReclaimer, which changes how the records lie and never what they are.
  [[nodiscard]] rocksdb::DB* rocks() const { return db_.get(); }
  // One of rocks_metrics.h's.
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
  std::atomic<uint64_t> staged_{0};  // files begun, for their names
  Mutex removals_mutex_;
  std::map<ReplicaId, uint64_t> removals_ ABSL_GUARDED_BY(removals_mutex_);
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_DATA_STORE_H_
