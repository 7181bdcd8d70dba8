// What is written to the data store at once.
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
  // RoutingHash(RoutingKey(key, rule)), see common/routing_key.h.
  uint64_t key_hash = 0;
  uint64_t expiry_us = 0;
  bool deleted = false;  // Envelope::deleted
  // The version that the writer had read (quorum keyspaces); none: it did not say.
  Version follows{};
};

// Changes of one or more replicas that become visible, and later durable, together. Not for several
// threads at once. Reusable after Clear().
class ApplyBatch {
 public:
  ApplyBatch();
  ~ApplyBatch();
  ApplyBatch(ApplyBatch&&) noexcept;
  ApplyBatch& operator=(ApplyBatch&&) noexcept;

  void PutValue(ReplicaId replica, std::string_view key, const NewValue& value);
  void DeleteValue(ReplicaId replica, std::string_view key);
  // Rows of the index of due times.
  void PutDueRow(ReplicaId replica, uint64_t due_us, std::string_view key);
  void DeleteDueRow(ReplicaId replica, uint64_t due_us, std::string_view key);
  void PutChanges(ReplicaId replica, const internal::v1::ChangeRow& row);
  void DeleteChanges(ReplicaId replica, uint64_t through_stamp);
  void PutMeta(ReplicaId replica, const internal::v1::ReplicaMeta& meta);
  // In the order of their indexes, which are unique within a replica. The rows of a batch lie
  // together, since one record costs the store as much as all of them. Returns the row's record;
  // one that is deleted never comes back.
  uint64_t PutRequestRow(ReplicaId replica, const internal::v1::RequestRow& row);
  void DeleteRequestRecord(ReplicaId replica, uint64_t record);
  // The cluster state as the meta group's replica has applied it: a text of state_row.h.
  void PutClusterState(ReplicaId replica, std::string_view state);

  void Clear();
  [[nodiscard]] bool IsEmpty() const;
  // Encoded size, to bound a batch.
  [[nodiscard]] size_t ByteSize() const;

 private:
  friend class DataStore;

  // Rows that are still to become a record.
  struct OpenRecord {
    uint64_t number = 0;  // the first row's index
    std::string rows{};   // a RequestRows, encoded
  };
  // Where an envelope lies in the encoded batch. Without size: the key is deleted.
  struct Place {
    size_t offset = 0;
    size_t size = 0;
  };
  // Empty: the key is deleted here. Nothing: it is not changed here. Lives until the next change.
  [[nodiscard]] std::optional<std::string_view> EnvelopeOf(const std::string& record_key) const;
  void CloseRecord(ReplicaId replica, const OpenRecord& record);
  void CloseRecords();

  std::unique_ptr<rocksdb::WriteBatch> batch_;
  absl::btree_map<ReplicaId, OpenRecord> open_records_;
  // Of each key this batch changes, by record key. Plain puts never look, so a change is indexed
  // only once somebody does.
  mutable absl::flat_hash_map<std::string, Place> values_;
  mutable std::vector<std::pair<std::string, Place>> unindexed_;  // newer than those, in order
  FlushMarks::Indexes applied_;
  // Values that are deleted, or replaced by a tombstone.
  absl::btree_map<ReplicaId, uint64_t> removed_;
  // Keys of deleted request records. They follow all else, since one may still be open.
  std::vector<std::string> deleted_records_;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_APPLY_BATCH_H_
