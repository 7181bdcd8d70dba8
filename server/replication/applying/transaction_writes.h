#ifndef SERVER_REPLICATION_APPLYING_TRANSACTION_WRITES_H_
#define SERVER_REPLICATION_APPLYING_TRANSACTION_WRITES_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "internal/v1/command.pb.h"
#include "server/replication/applying/replica_data.h"
#include "server/replication/applying/transaction_table.h"

namespace quorate {

// Applies the steps of the commit protocol (docs/internals/transactions.md), and finds the locks
// that are in a command's way.
//
// It lives for one entry, on the apply loop. Errors come from the store and leave nothing written.
class TransactionWrites {
 public:
  TransactionWrites(const ReplicaData& data, TransactionTable* table,
                    internal::v1::ReplicaMeta* meta)
      : data_(data), table_(table), meta_(meta) {}

  // Returns whether this build can apply the command, which has a transaction.
  [[nodiscard]] static bool IsWellFormed(const internal::v1::Command& command);

  // Returns the oldest lock that keeps any command from being applied. Records that were due by
  // `hidden_through_us` count as expired.
  [[nodiscard]] absl::StatusOr<std::optional<KeyLock>> LockInTheWay(
      const internal::v1::Command& command, uint64_t hidden_through_us) const;
  // Returns the "not done" error of a step that must change nothing, or OK.
  [[nodiscard]] absl::Status WhyRefused(const internal::v1::TransactionCommand& step) const;
  // Applies the step in the entry at `index`, which neither of the above has stopped.
  absl::StatusOr<internal::v1::AppliedResult> Apply(const internal::v1::Command& command,
                                                    uint64_t index, uint64_t stamp);

 private:
  absl::StatusOr<internal::v1::AppliedResult> Prepare(const internal::v1::Command& command,
                                                      uint64_t index, uint64_t stamp);
  absl::StatusOr<internal::v1::AppliedResult> Commit(const internal::v1::Command& command,
                                                     uint64_t index, uint64_t stamp);
  // Resolves or releases. A repeat finds no record and does nothing.
  absl::StatusOr<internal::v1::AppliedResult> Finish(const internal::v1::TransactionCommand& step,
                                                     uint64_t stamp);
  void Erase(uint64_t index);
  void Store(const internal::v1::Command& command, uint64_t index);

  const ReplicaData data_;
  TransactionTable* const table_;
  internal::v1::ReplicaMeta* const meta_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_TRANSACTION_WRITES_H_
