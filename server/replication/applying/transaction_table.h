#ifndef SERVER_REPLICATION_APPLYING_TRANSACTION_TABLE_H_
#define SERVER_REPLICATION_APPLYING_TRANSACTION_TABLE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "internal/v1/command.pb.h"
#include "server/replication/replica_answers.h"

namespace quorate {

// A lock that is in a request's way.
struct KeyLock {
  std::string key;
  uint64_t index = 0;     // of the prepare that holds it
  uint64_t began_us = 0;  // of that prepare's transaction
};

// A replica's unfinished transactions, and an index of the keys that they lock. A prepared write,
// or intent, locks its key exclusively. Prepared gets and checks share theirs. It is replicated
// state: only applying the log changes it (transaction_writes.h).
//
// One ReplicaState owns it and uses it on the apply loop only.
class TransactionTable {
 public:
  // No prepare is accepted beyond these. They are part of the state machine: a change needs a new
  // feature level.
  static constexpr size_t kRecordsMax = 1024;
  static constexpr size_t kBytesMax = size_t{16} << 20;

  enum class Locks : uint8_t { kExclusive, kAll };

  void Add(uint64_t index, internal::v1::TransactionRecord record);
  void Remove(uint64_t index);

  [[nodiscard]] const TransactionRecords& records() const { return records_; }
  [[nodiscard]] TransactionRecords::const_iterator Find(const internal::v1::AttemptId& id) const;
  [[nodiscard]] bool IsFull() const {
    return records_.size() >= kRecordsMax || bytes_ >= kBytesMax;
  }

  [[nodiscard]] bool HasLocks() const { return !locks_.empty(); }
  [[nodiscard]] bool IsLocked(std::string_view key) const { return locks_.contains(key); }
  // Returns the key's lock of the oldest transaction.
  [[nodiscard]] std::optional<KeyLock> LockOn(std::string_view key, Locks which) const;
  // Returns the first lock in the query's range and order that is exclusive, or whose key `counts`.
  [[nodiscard]] std::optional<KeyLock> FirstLockIn(
      const PageQuery& query, absl::FunctionRef<bool(std::string_view key)> counts) const;

  // A key has no intent if its bit is clear in the filter.
  [[nodiscard]] static uint64_t FilterBit(std::string_view key);
  [[nodiscard]] uint64_t IntentFilter() const;

  // Returns whether a record was added or removed since the last call.
  [[nodiscard]] bool TakeChanged() { return std::exchange(changed_, false); }

 private:
  struct Holder {
    uint64_t index = 0;
    bool exclusive = false;
  };

  TransactionRecords records_;
  std::multimap<std::string_view, Holder> locks_;  // the keys point into `records_`
  std::array<uint32_t, 64> intents_{};             // by filter bit
  size_t bytes_ = 0;
  bool changed_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_TRANSACTION_TABLE_H_
