// Many gets, puts, deletes, increments and touches in one call.
//
//   quorate::client::BatchOperations operations;
//   operations.Put("a", "1").Get("b").Delete("c");
//   const auto result = keyspace.Batch(operations);
//   for (const auto& each : result.operations) …   // one for each, in their order
#ifndef QUORATE_BATCH_H_
#define QUORATE_BATCH_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::client {

// The limits of one request, and thus of an atomic batch. Bytes count keys and values, including
// those in conditions. A non-atomic batch may have any size. No batch may be empty.
inline constexpr size_t kBatchOperationsMax = 1024;
inline constexpr size_t kBatchBytesMax = size_t{4} << 20;

struct BatchOperation {
  enum class Kind : uint8_t { kGet, kPut, kDelete, kIncrement, kTouch, kCheck };
  Kind kind = Kind::kGet;
  std::string key;
  std::string value{};    // puts
  Condition condition{};  // puts and checks; deletes and touches, but no if_absent
  int64_t delta = 0;      // increments
  std::string context{};  // puts and deletes: WriteOptions::context
  // Puts, increments and touches: WriteOptions::ttl, IncrementOptions::ttl.
  std::optional<std::chrono::milliseconds> ttl{};

  // What counts towards kBatchBytesMax.
  [[nodiscard]] size_t bytes() const {
    return key.size() + value.size() + (condition.if_value ? condition.if_value->size() : 0);
  }
};
std::string PrintedText(BatchOperation::Kind kind);

// An ordered list of operations. It is a plain value.
class BatchOperations {
 public:
  BatchOperations& Get(std::string key) {
    return Add({.kind = BatchOperation::Kind::kGet, .key = std::move(key)});
  }
  BatchOperations& Put(std::string key, std::string value, const Condition& condition = {}) {
    return Add({.kind = BatchOperation::Kind::kPut,
                .key = std::move(key),
                .value = std::move(value),
                .condition = condition});
  }
  BatchOperations& PutWithTtl(std::string key, std::string value, std::chrono::milliseconds ttl,
                              const Condition& condition = {}) {
    return Add({.kind = BatchOperation::Kind::kPut,
                .key = std::move(key),
                .value = std::move(value),
                .condition = condition,
                .ttl = ttl});
  }
  BatchOperations& Delete(std::string key, const Condition& condition = {}) {
    return Add(
        {.kind = BatchOperation::Kind::kDelete, .key = std::move(key), .condition = condition});
  }
  BatchOperations& Increment(std::string key, int64_t delta = 1) {
    return Add({.kind = BatchOperation::Kind::kIncrement, .key = std::move(key), .delta = delta});
  }
  // Like Keyspace::Touch. An unset `ttl` means the keyspace's ttl.
  BatchOperations& Touch(std::string key, std::optional<std::chrono::milliseconds> ttl,
                         const Condition& condition = {}) {
    return Add({.kind = BatchOperation::Kind::kTouch,
                .key = std::move(key),
                .condition = condition,
                .ttl = ttl});
  }
  // For atomic batches only: nothing is applied unless `condition` holds for `key`. A check writes
  // nothing, but gives its batch a request id and the possible outcomes of a write.
  BatchOperations& Check(std::string key, const Condition& condition) {
    return Add(
        {.kind = BatchOperation::Kind::kCheck, .key = std::move(key), .condition = condition});
  }
  BatchOperations& Add(BatchOperation operation) {
    bytes_ += operation.bytes();
    all_.push_back(std::move(operation));
    return *this;
  }

  [[nodiscard]] const std::vector<BatchOperation>& all() const { return all_; }
  // Returns the size of all keys and values, including those in conditions.
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  std::vector<BatchOperation> all_;
  size_t bytes_ = 0;
};

struct BatchOptions {
  // As ReadOptions::timeout, for the whole batch.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // Applies all operations or none. All keys must share a routing key (a {hash tag}), and no key
  // may be written twice. Conditions, gets and increments see the state before the batch. A false
  // condition, a failed increment or a touch of an absent key aborts it. All new values get the
  // same version. A batch of only gets reads one consistent state. A batch may read 4 MiB of values
  // (1 MiB if it also writes or checks) and touch 16 MiB.
  bool atomic = false;
  // Retries an atomic batch whose outcome was unknown. The operations must be the same.
  std::optional<RequestId> request_id{};
  // In a quorum keyspace, raises both quorums for this call. A lower value has no effect.
  QuorumSize quorum = QuorumSize::kDefault;
};

// The result of one operation. The contracts of GetResult and WriteResult apply. `attempts` counts
// the requests that carried the operation.
struct BatchOperationResult : Result {
  // Gets.
  std::string value;
  std::vector<std::string> siblings;
  std::string context;
  // On success, the version that was read, touched or checked, or that the write created.
  Version version;
  // Delete: whether there was a value.
  bool existed = false;
  // Increment: the sum.
  int64_t number = 0;
  Receipt receipt;
  // Set for the writes of a non-atomic batch. After an unknown outcome, it is safe to retry with a
  // single Put, Delete, Increment or Touch with this id and the same arguments.
  std::optional<RequestId> request_id;
  // The key's current version, after kConditionFalse or a refused increment. Unset if the key is
  // absent, or if a different operation aborted the atomic batch.
  std::optional<Version> current_version;
  // As WriteResult::current_value.
  std::optional<std::string> current_value{};
  // Gets: as GetResult::ttl.
  std::optional<std::chrono::milliseconds> ttl{};

  // Gets; as GetResult::value_or.
  [[nodiscard]] std::string value_or(std::string_view otherwise) const;
};

// The overall outcome is kUnknown if any operation's is, else kNotDone if any operation's is (not
// counting gets of absent keys), else kDone. Status and reason come from the first such operation.
struct BatchResult : Result {
  // One for each operation, in their order.
  std::vector<BatchOperationResult> operations;
  // Set for an atomic batch with writes or checks. Use it to retry after an unknown outcome.
  std::optional<RequestId> request_id;
};

struct DeleteManyResult : BatchResult {
  // How many of the deleted keys existed.
  uint64_t count = 0;
};

}  // namespace quorate::client

#endif  // QUORATE_BATCH_H_
