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

// A request, and so an atomic batch, holds at most so many operations, with together at most so
// many bytes of keys and values, those of conditions included. Other batches may be of any size;
// none may be empty.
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

// What to do, in order. A plain value.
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
  // As Keyspace::Touch; without a ttl the keyspace's.
  BatchOperations& Touch(std::string key, std::optional<std::chrono::milliseconds> ttl,
                         const Condition& condition = {}) {
    return Add({.kind = BatchOperation::Kind::kTouch,
                .key = std::move(key),
                .condition = condition,
                .ttl = ttl});
  }
  // Atomic batches only: nothing is applied unless `condition` holds for `key`, which is not
  // written by this. The batch then has a request id and ends as a write does, whatever else it
  // holds. Needs feature level 12 on all nodes.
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
  // Of keys and values, those of conditions included.
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  std::vector<BatchOperation> all_;
  size_t bytes_ = 0;
};

struct BatchOptions {
  // As ReadOptions::timeout, for the whole batch.
  std::chrono::nanoseconds timeout = kDefaultTimeout;
  // All or nothing. All keys share a routing key (a {hash tag}) and none is written twice. Every
  // condition is judged, every get reads and every increment adds on the state before the batch;
  // one false condition, one increment that cannot be done or one touch of an absent key, and
  // nothing is applied. All new values get one version. A batch of gets alone reads one consistent
  // state. Values read are at most 1 MiB in all when the batch also writes or checks, else 4 MiB;
  // values touched at most 16 MiB.
  bool atomic = false;
  // Atomic only: repeats an earlier batch of unknown outcome, with the same operations.
  std::optional<RequestId> request_id{};
};

// How one operation ended; what is said of GetResult and WriteResult holds for it. `attempts`
// counts requests that carried it.
struct BatchOperationResult : Result {
  // Gets.
  std::string value;
  std::vector<std::string> siblings;
  std::string context;
  // Done: read, touched or checked, or of the new value or the deletion.
  Version version;
  // Delete: whether there was a value.
  bool existed = false;
  // Increment: the sum.
  int64_t number = 0;
  Receipt receipt;
  // Not atomic, writes: its name. After an unknown outcome a single Put, Delete, Increment or
  // Touch with it, of the same key, value, ttl and condition or delta, is a safe repeat.
  std::optional<RequestId> request_id;
  // kConditionFalse and the refusals of increments: the version that is there; unset when the key
  // is absent, and when another operation of the atomic batch could not be done.
  std::optional<Version> current_version;
  // As WriteResult::current_value.
  std::optional<std::string> current_value{};
  // Gets: as GetResult::ttl.
  std::optional<std::chrono::milliseconds> ttl{};

  // Gets; as GetResult::value_or.
  [[nodiscard]] std::string value_or(std::string_view otherwise) const {
    return ok() ? value : std::string(otherwise);
  }
};

// As a whole: kUnknown when any operation is; else kNotDone when any is, other than a get of an
// absent key; else kDone. Status and reason are of the first such operation.
struct BatchResult : Result {
  // One for each operation, in their order.
  std::vector<BatchOperationResult> operations;
  // Atomic, with writes or checks: its name; with an unknown outcome it makes a repeat safe.
  std::optional<RequestId> request_id;
};

}  // namespace quorate::client

#endif  // QUORATE_BATCH_H_
