#ifndef SERVER_REPLICATION_APPLYING_REPLICA_DATA_H_
#define SERVER_REPLICATION_APPLYING_REPLICA_DATA_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/routing_key.h"
#include "raft/types.h"
#include "server/replication/applying/cache_ledger.h"
#include "server/replication/applying/transaction_table.h"
#include "server/storage/apply_batch.h"
#include "server/storage/data_store.h"

namespace quorate {

// A command's only access to its replica's data. `store` holds what earlier batches wrote, and
// `batch` receives this entry's writes. It lives for one entry, on the apply loop.
struct ReplicaData {
  const DataStore& store;
  ApplyBatch* batch;
  ReplicaId replica;
  RoutingRule routing{};
  uint32_t era = 0;                            // for new versions
  uint64_t age_us = 0;                         // the group's time as of the entry
  uint64_t* next_due_us = nullptr;             // ExpiryIndex updates this ReplicaMeta field
  internal::v1::ChangeRow* changes = nullptr;  // collects the entry's changes, unless null
  bool keeps_changes = false;                  // `changes` goes to the store, where backups read it
  uint64_t term = 0;                           // of the entry
  const TransactionTable* transactions = nullptr;  // null: nothing is locked
  CacheLedger* cache = nullptr;                    // null: the keyspace is not a cache

  [[nodiscard]] bool IsLocked(std::string_view key) const {
    return transactions != nullptr && transactions->IsLocked(key);
  }
  // Sees the pending writes in the batch. Omits a value longer than `value_bytes_max`.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> Read(
      std::string_view key, size_t value_bytes_max = SIZE_MAX) const {
    return store.GetWithPending(replica, key, *batch, value_bytes_max);
  }
  [[nodiscard]] absl::StatusOr<std::optional<Version>> VersionOf(std::string_view key) const {
    const auto stored = Read(key, 0);
    if (!stored.ok()) {
      return stored.status();
    }
    const std::optional<StoredValue>& found = *stored;
    return found ? std::optional(found->version) : std::nullopt;
  }
  // Fills in `value.key_hash` itself.
  void Put(std::string_view key, NewValue value) const {
    value.key_hash = HashOfKey(key, routing);
    if (cache != nullptr) {
      cache->Count(key, &value);
    }
    batch->PutValue(replica, key, value);
  }
  // Records a change to a key for watches, backups and copies, and returns it for the caller to
  // complete. Returns null if changes are not being collected.
  internal::v1::ChangeRow::Change* RecordChange(kv::v1::WatchEventKind kind, std::string_view key,
                                                uint64_t stamp = 0) const {
    if (changes == nullptr) {
      return nullptr;
    }
    internal::v1::ChangeRow::Change* const change = changes->add_changes();
    change->set_kind(kind);
    change->set_key(key.data(), key.size());
    change->set_stamp(stamp);
    return change;
  }
  void Remove(std::string_view key) const {
    if (cache != nullptr) {
      cache->Count(key, nullptr);
    }
    batch->DeleteValue(replica, key);
  }
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REPLICA_DATA_H_
