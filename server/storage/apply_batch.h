#ifndef SERVER_STORAGE_APPLY_BATCH_H_
#define SERVER_STORAGE_APPLY_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"
#include "server/storage/flush_marks.h"
#include "server/storage/version.h"

namespace rocksdb {
class WriteBatch;
}  // namespace rocksdb

namespace quorate {

struct NewValue {
  Version version{};
  std::string_view value{};
  // HashOfKey(key, rule), see common/routing_key.h.
  uint64_t key_hash = 0;
  uint64_t expiry_us = 0;
  bool deleted = false;  // ValueRecord::deleted
  // In quorum keyspaces, the version that the writer had read, if it passed one.
  Version follows{};
};

// An atomic write to the data store. Its changes, of one or more replicas, become visible together
// and later durable together. It is not thread-safe, and can be reused after Clear().
class ApplyBatch {
 public:
  ApplyBatch();
  // Creates a batch for a value about as large as `buffer`, whose memory it reuses. It also touches
  // memory for the memtable, so the thread that writes the batch is spared slow page faults.
  explicit ApplyBatch(std::string buffer);
  ~ApplyBatch();
  ApplyBatch(ApplyBatch&&) noexcept;
  ApplyBatch& operator=(ApplyBatch&&) noexcept;

  void PutValue(ReplicaId replica, std::string_view key, const NewValue& value);
  void DeleteValue(ReplicaId replica, std::string_view key);
  // These two maintain the expiry index.
  void PutExpiryRow(ReplicaId replica, uint64_t due_us, std::string_view key);
  void DeleteExpiryRow(ReplicaId replica, uint64_t due_us, std::string_view key);
  void PutChanges(ReplicaId replica, const internal::v1::ChangeRow& row);
  void DeleteChanges(ReplicaId replica, uint64_t through_stamp);
  void PutMeta(ReplicaId replica, const internal::v1::ReplicaMeta& meta);
  // Adds a row to the deduplication table. A replica's rows must have strictly increasing indexes.
  // Rows of a batch share a record, because the store's cost is per record. Returns the number of
  // that record. A deleted record never reappears.
  uint64_t PutRequestRow(ReplicaId replica, const internal::v1::RequestRow& row);
  void DeleteRequestRecord(ReplicaId replica, uint64_t record);
  // `index` is that of the log entry that made the record.
  void PutTransaction(ReplicaId replica, uint64_t index,
                      const internal::v1::TransactionRecord& record);
  void DeleteTransaction(ReplicaId replica, uint64_t index);
  // Stores the meta group's applied cluster state, given as a text (state_row.h).
  void PutClusterState(ReplicaId replica, std::string_view state);

  void Clear();
  [[nodiscard]] bool IsEmpty() const;
  // Returns the encoded size, so that callers can limit a batch.
  [[nodiscard]] size_t ByteSize() const;

 private:
  friend class DataStore;

  // Deduplication rows that are not yet written to the batch as a record.
  struct OpenRecord {
    uint64_t number = 0;  // the first row's index
    std::string rows{};   // a RequestRows, encoded
    uint64_t last = 0;    // the last row's index
  };
  // The location of a value record in the encoded batch. A size of zero marks a deleted key.
  struct Place {
    size_t offset = 0;
    size_t size = 0;
  };
  // Returns the key's record after this batch, or an empty view if it is absent. Returns nothing
  // if the batch neither changes the key nor has noted it. The view is valid until the next change.
  [[nodiscard]] std::optional<std::string_view> FindValueRecord(
      const std::string& record_key) const;
  // Remembers what the store holds for one key, until the next call or Clear.
  void NoteStored(std::string record_key, std::string_view record);
  void CloseRecord(ReplicaId replica, const OpenRecord& record);
  void CloseRecords();

  std::string memtable_buffer_;
  std::unique_ptr<rocksdb::WriteBatch> batch_;
  absl::btree_map<ReplicaId, OpenRecord> open_records_;
  // Indexes the changed values by record key. It is built lazily, because plain puts never read.
  mutable absl::flat_hash_map<std::string, Place> values_;
  // changes not yet in values_, in order
  mutable std::vector<std::pair<std::string, Place>> unindexed_;
  std::string stored_key_;  // empty: none
  std::string stored_record_;
  FlushMarks::Indexes applied_;
  // Counts the values that are deleted or replaced by a tombstone.
  absl::btree_map<ReplicaId, uint64_t> removed_;
  // The keys of deleted deduplication records. They are written last, as one may still be open.
  std::vector<std::string> deleted_records_;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_APPLY_BATCH_H_
