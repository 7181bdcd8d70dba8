#ifndef SERVER_REPLICATION_APPLYING_EXPIRY_INDEX_H_
#define SERVER_REPLICATION_APPLYING_EXPIRY_INDEX_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/replication/applying/replica_data.h"

namespace quorate {

// Indexes the records of a raft replica by expiry time. Rows sort by due time, then key. A row
// stays until it is due, even if its record is overwritten or deleted. So a put need not read the
// old value, and commands never scan over deleted rows. A row that no longer matches its record's
// due time is simply dropped. Only caches delete such rows at once (cache_ledger.h).
//
// Removing many records takes time, so overdue ones are hidden first. Reads treat records due by
// ReplicaMeta.expired_through_us as absent, and a command first removes those among its own keys.
//
// A locked key does not expire. Its row is dropped all the same, so that it holds up no other, and
// comes back when the lock is removed (transaction_writes.h).
//
// Invariants: every expiring record that is not locked has a row for its due time, and
// `*data.next_due_us` is the first row's time, or in a cache no later than that. The object lives
// for one entry, on the apply loop.
class ExpiryIndex {
 public:
  // Limits on the rows that one command processes, and on the value bytes that it reads for them.
  // They are part of the state machine: a change needs a new feature level.
  static constexpr uint32_t kRowsMax = 1000;
  static constexpr size_t kValueBytesMax = size_t{8} << 20;
  // Any command hides the records that are this late. An ExpireCommand hides all that are due.
  static constexpr uint64_t kOverdueMaxUs = 1'000'000;

  explicit ExpiryIndex(const ReplicaData& data) : data_(data) {}

  // Does nothing if `due_us` is 0.
  void Add(uint64_t due_us, std::string_view key) const;
  // Applies an ExpireCommand and returns the number of records removed. The batch must be empty,
  // since range reads do not see it. An error comes from the store and changes nothing.
  [[nodiscard]] absl::StatusOr<uint64_t> Expire(uint32_t rows_max) const;
  // Removes the records of the command's keys that were due by `through_us`, and returns how many.
  // Watches see them expire at `stamp`. Errors are as above.
  [[nodiscard]] absl::StatusOr<uint64_t> ExpireKeysOf(const internal::v1::Command& command,
                                                      uint64_t through_us, uint64_t stamp) const;

 private:
  const ReplicaData data_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_EXPIRY_INDEX_H_
