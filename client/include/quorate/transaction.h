// Transactions on any keys of raft keyspaces: all or nothing, and strictly serializable.
//
//   const auto result = client->Transact([](quorate::client::Transaction& transaction) {
//     const int64_t stock = std::stoll(transaction.Get("stock", "tea").value_or("0"));
//     if (stock == 0) return absl::FailedPreconditionError("sold out");
//     transaction.Put("stock", "tea", std::to_string(stock - 1));
//     transaction.Put("orders", "17", "tea");
//     return absl::OkStatus();
//   });
#ifndef QUORATE_TRANSACTION_H_
#define QUORATE_TRANSACTION_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "quorate/batch.h"
#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::client {

class TransactionRuns;

// The limit on a transaction's steps. Their bytes are limited by kBatchBytesMax.
inline constexpr size_t kTransactionStepsMax = 256;

// An operation of an atomic batch, in any raft keyspace.
struct TransactionStep {
  std::string keyspace;
  BatchOperation operation;
};

struct TransactionOptions {
  // As ReadOptions::timeout, for all retries and all runs of a function together.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Retries steps whose outcome was unknown. They must be the same. It is refused for a function.
  std::optional<RequestId> request_id{};
};

// `operations` has one result for each step. A get of an absent key does not fail the transaction.
struct TransactionResult : BatchResult {
  // The step whose condition was false, or whose increment or touch failed.
  std::optional<size_t> failed_step{};
  // How often the function ran.
  int runs = 0;
  // The steps that its last run was sent as. After an unknown outcome, pass them and `request_id`
  // to Client::Transact, which applies them at most once.
  std::vector<TransactionStep> steps{};
};

// What a transaction's function reads and writes through. It is valid during one run, on the thread
// that called Client::Transact. Each key counts as one step, and so does each check. A key
// that is only incremented counts as two.
//
// Writes are kept here until the function returns. Reads take no locks, so one run may see values
// that never existed together. The function then runs again, whatever it returned. It must tolerate
// such values, and must have no other effect that cannot be repeated.
class Transaction {
 public:
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // Returns what this run has written to the key, or else its value, the same each time. If a read
  // fails for another reason than absent(), the transaction ends with that error and writes
  // nothing.
  [[nodiscard]] GetResult Get(std::string_view keyspace, std::string_view key);
  // `ttl` is as WriteOptions::ttl.
  void Put(std::string_view keyspace, std::string_view key, std::string_view value,
           std::optional<std::chrono::milliseconds> ttl = std::nullopt);
  void Delete(std::string_view keyspace, std::string_view key);
  // Like Keyspace::Increment, on the value that Get returns. Only `value` and the members of Result
  // are set. A failure ends the transaction as a failed read does.
  IncrementResult Increment(std::string_view keyspace, std::string_view key, int64_t delta = 1,
                            std::optional<std::chrono::milliseconds> ttl = std::nullopt);
  // Like Keyspace::Touch. Returns whether Get finds the key; an absent key is no failure.
  bool Touch(std::string_view keyspace, std::string_view key, std::chrono::milliseconds ttl);
  // Ends the transaction with kConditionFalse unless `condition` holds for the key before its
  // writes. This fences writes in any keyspace with a Lock.
  void Check(std::string_view keyspace, std::string_view key, const Condition& condition);

 private:
  friend class TransactionRuns;

  struct KeyUse {
    std::optional<GetResult> read{};
    std::optional<BatchOperation> write{};
    std::string sum{};  // what `write` leads to, if that is an increment
  };

  explicit Transaction(const TransactionRuns* runs) : runs_(runs) {}
  KeyUse& UseOf(std::string_view keyspace, std::string_view key);

  const TransactionRuns* const runs_;
  std::map<std::pair<std::string, std::string>, KeyUse> keys_;
  std::vector<TransactionStep> checks_;
  std::optional<Result> failed_read_;
};

}  // namespace quorate::client

#endif  // QUORATE_TRANSACTION_H_
