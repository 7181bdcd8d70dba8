// One replica's values, as an entry that is applied finds and changes them.
#ifndef SERVER_REPLICATION_APPLYING_REPLICA_DATA_H_
#define SERVER_REPLICATION_APPLYING_REPLICA_DATA_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/routing_key.h"
#include "raft/types.h"
#include "server/storage/apply_batch.h"
#include "server/storage/data_store.h"

namespace quorate {

// All that the types which apply commands have of the world: `store`, which shows what earlier
// batches wrote, and `batch`, which the entry goes into. A value that lives for one entry, on the
// apply loop.
struct ReplicaData {
  const DataStore& store;
  ApplyBatch* batch;
  ReplicaId replica;
  RoutingRule routing{};
  uint32_t era = 0;                            // of the versions that are given here
  uint64_t age_us = 0;                         // the group's time as of the entry
  uint64_t* next_due_us = nullptr;             // ReplicaMeta's, which ExpiryIndex keeps
  internal::v1::ChangeRow* changes = nullptr;  // gathers what the entry does; null: nobody asks

  // As it is behind all that the batch holds already. A longer value is left out.
  [[nodiscard]] absl::StatusOr<std::optional<StoredValue>> Read(
      std::string_view key, size_t value_bytes_max = SIZE_MAX) const {
    return store.GetBehind(replica, key, *batch, value_bytes_max);
  }
  [[nodiscard]] absl::StatusOr<std::optional<Version>> VersionOf(std::string_view key) const {
    const auto stored = Read(key, 0);
    if (!stored.ok()) {
      return stored.status();
    }
    const std::optional<StoredValue>& found = *stored;
    return found ? std::optional(found->version) : std::nullopt;
  }
  // `value`: all but its hash.
  void Put(std::string_view key, NewValue value) const {
    value.key_hash = RoutingHash(RoutingKey(key, routing));
    batch->PutValue(replica, key, value);
  }
  // What was done to a key of a raft partition, for watches. The caller fills in the rest. Null:
  // nobody asks.
  internal::v1::ChangeRow::Change* Tell(kv::v1::WatchEventKind kind, std::string_view key,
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
  void Remove(std::string_view key) const { batch->DeleteValue(replica, key); }
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REPLICA_DATA_H_
