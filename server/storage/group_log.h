#ifndef SERVER_STORAGE_GROUP_LOG_H_
#define SERVER_STORAGE_GROUP_LOG_H_

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "raft/config.h"
#include "raft/log_storage.h"
#include "raft/types.h"
#include "server/storage/log_append.h"
#include "server/storage/log_sizes.h"

namespace rocksdb {
class DB;
class WriteBatch;
}  // namespace rocksdb

namespace quorate {

// One group's durable Raft log. LogStore::OpenGroup creates it, and it must not be read after the
// store is destroyed. The group's worker reads it, and the log writer updates it after each write;
// the lock between them is not held during I/O. Recent entries are cached in memory.
//
// An overwritten suffix disappears once its replacement is durable, which is before the Raft core
// is told. The core does not read those indexes in between.
class GroupLog final : public raft::LogStorage {
 public:
  // `founding` is the initial membership, used unless the log has a stored one.
  GroupLog(rocksdb::DB* db, GroupId group, ReplicaId replica, raft::Configuration founding)
      : db_(db), group_(group), replica_(replica) {
    MutexLock lock(&mutex_);
    start_.configuration = std::move(founding);
  }

  [[nodiscard]] raft::HardState InitialHardState() const override { return initial_hard_state_; }
  [[nodiscard]] raft::LogIndex CompactedIndex() const override { return Start().index; }
  [[nodiscard]] raft::Term CompactedTerm() const override { return Start().term; }
  [[nodiscard]] raft::Configuration CompactedConfiguration() const override {
    return Start().configuration;
  }
  [[nodiscard]] raft::LogIndex LastIndex() const override;
  [[nodiscard]] std::vector<raft::Entry> ConfigEntries() const override;
  [[nodiscard]] absl::StatusOr<raft::Term> TermAt(raft::LogIndex index) const override;
  [[nodiscard]] absl::StatusOr<std::vector<raft::Entry>> Entries(raft::LogIndex first,
                                                                 raft::LogIndex last,
                                                                 size_t bytes_max) const override;

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] ReplicaId replica() const { return replica_; }
  // Returns the stored size of all entries, as LogSizes estimates it. Any thread.
  [[nodiscard]] uint64_t ByteSize() const;
  [[nodiscard]] uint64_t BytesAfter(raft::LogIndex index) const;
  // Returns the index to truncate up to in order to keep about `bytes`, or zero. Any thread.
  [[nodiscard]] raft::LogIndex LastBefore(uint64_t bytes) const;
  // Returns the membership at `index`, which must not be below CompactedIndex(). Any thread.
  [[nodiscard]] raft::Configuration ConfigurationAt(raft::LogIndex index) const;

 private:
  friend class LogStore;

  // How much one Entries() call may still return; the first entry always fits.
  struct EntryBudget;

  // The first index of a term. These runs give any entry's term without a disk read.
  struct TermRun {
    raft::LogIndex first;
    raft::Term term;
  };

  // Reads the head, the hard state and all entries at startup. If `life` shows a new power loss
  // (LogStore::OpenGroup), it adds the necessary writes to `batch`.
  absl::Status Load(uint64_t life, bool all_synced, rocksdb::WriteBatch* batch);
  // Like Load, for a group that has nothing stored.
  void LoadNew(uint64_t life, rocksdb::WriteBatch* batch);
  // Records a power loss. `whole` says that it cost this log no acknowledged entry.
  void BeginLife(uint64_t life, bool whole, rocksdb::WriteBatch* batch);
  // Returns false if no log is stored.
  absl::StatusOr<bool> LoadHead();
  // If `cut` is given, a gap ends the log, and the deletion of later entries is added to `cut`.
  absl::Status LoadEntries(rocksdb::WriteBatch* cut);
  [[nodiscard]] raft::SnapshotMeta Start() const;
  // Adds the append to `batch` and returns the number of range deletions used. Readers see no
  // change until Publish.
  size_t Encode(const LogAppend& append, rocksdb::WriteBatch* batch);
  void EncodeHead(const raft::SnapshotMeta& start, rocksdb::WriteBatch* batch);
  void EncodeReset(const raft::SnapshotMeta& start, rocksdb::WriteBatch* batch);
  size_t EncodeDrop(raft::LogIndex last, rocksdb::WriteBatch* batch);
  void EncodeEntries(const std::vector<raft::Entry>& entries, rocksdb::WriteBatch* batch);
  // Makes a written append visible to readers. Returns the change in cached bytes.
  int64_t Publish(const LogAppend& append);
  int64_t CutFrom(raft::LogIndex first) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t PublishReset(const raft::SnapshotMeta& start) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t PublishDrop(raft::LogIndex last) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `index` must be that of a stored entry, or CompactedIndex().
  [[nodiscard]] raft::Term StoredTermAt(raft::LogIndex index) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Skips entries that cannot be decoded; the Raft core stops on such a log anyway.
  [[nodiscard]] raft::Configuration StoredConfigurationAt(raft::LogIndex index) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  size_t EvictCached(raft::LogIndex last) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status CheckRange(raft::LogIndex first, raft::LogIndex last) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Forgets cached entries up to `last`; returns the bytes freed.
  size_t Evict(raft::LogIndex last);
  // Makes the log of a closed or destroyed group appear empty. Returns the bytes freed.
  size_t MarkClosed();
  // Appends as much of [first, last] to `out` as the budget allows.
  absl::Status ReadDisk(raft::LogIndex first, raft::LogIndex last, EntryBudget* budget,
                        std::vector<raft::Entry>* out) const;

  rocksdb::DB* const db_;
  const GroupId group_;
  const ReplicaId replica_;
  // Constant after Load.
  raft::HardState initial_hard_state_;
  // Guarded by the log store's write lock. It is also false if the stored head has an older format.
  bool head_stored_ = false;
  // The log's bounds after Encode. They are ahead of what readers see while a write is in flight.
  raft::LogIndex encoded_first_;
  raft::LogIndex encoded_last_;

  mutable Mutex mutex_;
  // The last compacted entry, and the membership at that index.
  raft::SnapshotMeta start_ ABSL_GUARDED_BY(mutex_);
  raft::LogIndex last_index_ ABSL_GUARDED_BY(mutex_);
  LogSizes sizes_ ABSL_GUARDED_BY(mutex_);
  // The configuration entries after start_.
  std::deque<raft::Entry> configurations_ ABSL_GUARDED_BY(mutex_);
  std::vector<TermRun> term_runs_ ABSL_GUARDED_BY(mutex_);
  // The newest entries, without gap up to last_index_.
  std::deque<raft::Entry> cache_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_STORAGE_GROUP_LOG_H_
