// Which records of a raft keyspace's replica are due when.
#ifndef SERVER_REPLICATION_APPLYING_EXPIRY_INDEX_H_
#define SERVER_REPLICATION_APPLYING_EXPIRY_INDEX_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/replication/applying/replica_data.h"

namespace quorate {

// Rows of due time and key, in that order. A row stays until it is due, whatever becomes of its
// record: so a put need not read what it replaces, and no traces of deleted rows lie ahead that
// each command would have to pass over. A row whose record has another due time by then is only
// dropped.
//
// Removing many records takes time. Until then those that are overdue are hidden: reads treat every
// record up to ReplicaMeta.expired_through_us as absent, and a command first removes those of its
// own keys.
//
// Invariants: each record that expires has the row of its due time; `*data.next_due_us` is that of
// the first row. A value that lives for one entry, on the apply loop.
class ExpiryIndex {
 public:
  // What one command takes at most, in rows and in the bytes of the values that it has to read for
  // them. Part of the state machine; a change needs a new feature level.
  static constexpr uint32_t kRowsMax = 1000;
  static constexpr size_t kValueBytesMax = size_t{8} << 20;
  // Any command hides the records that are this late. An ExpireCommand hides all that are due.
  static constexpr uint64_t kOverdueMaxUs = 1'000'000;

  explicit ExpiryIndex(const ReplicaData& data) : data_(data) {}

  // Nothing for 0.
  void Add(uint64_t due_us, std::string_view key) const;
  // An ExpireCommand: how many records went. The batch must be empty, since its rows are not seen.
  // An error is the store's, and nothing was changed.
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
