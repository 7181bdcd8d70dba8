#ifndef SERVER_REPLICATION_APPLYING_CACHE_LEDGER_H_
#define SERVER_REPLICATION_APPLYING_CACHE_LEDGER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"

namespace quorate {

class ApplyBatch;
class CacheKeeper;
class DataStore;
class TransactionTable;
struct NewValue;

// Counts the keys and bytes of a cache keyspace's replica, and deletes the expiry rows of records
// that are replaced or removed. Both need the old record. An entry reads all those before its first
// write, so that a failed read changes nothing.
//
// It lives for one entry, on the apply loop.
class CacheLedger {
 public:
  struct Parts {
    const DataStore& store;
    ApplyBatch* batch;
    ReplicaId replica;
    internal::v1::ReplicaMeta* meta;
    GroupId group{};
    CacheKeeper* keeper = nullptr;  // null: nobody is told
  };

  explicit CacheLedger(const Parts& parts) : parts_(parts) {}

  // Loads the keys that the command may change, except those of an ExpireCommand.
  [[nodiscard]] absl::Status Begin(const internal::v1::Command& command, uint64_t age_us,
                                   const TransactionTable& transactions);
  [[nodiscard]] absl::Status Load(std::string_view key);
  // Call this before the key is written. A null `value` removes it.
  void Count(std::string_view key, const NewValue* value);
  // Returns the first error of reading a key that was counted without being loaded.
  [[nodiscard]] const absl::Status& status() const { return status_; }

  // Returns the time at which an ExpireCommand stops searching for the next row; 0: never. Many
  // deleted rows may lie before that row, so only an idle group skips them all at once.
  [[nodiscard]] uint64_t search_before_us() const { return search_before_us_; }

 private:
  struct Stored {
    uint64_t bytes = 0;  // 0: absent
    uint64_t due_us = 0;
  };

  const Parts parts_;
  absl::flat_hash_map<std::string, Stored> records_;
  absl::Status status_;
  uint64_t search_before_us_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_CACHE_LEDGER_H_
