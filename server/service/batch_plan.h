// Pure functions that validate a batch and order its operations.
#ifndef SERVER_SERVICE_BATCH_PLAN_H_
#define SERVER_SERVICE_BATCH_PLAN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "common/routing_key.h"
#include "internal/v1/command.pb.h"
#include "kv/v1/key_value.pb.h"

namespace quorate {

inline constexpr int kBatchOperationsMax = 1024;
// Limits a request's keys and values, and a response's values. One value always fits a response.
inline constexpr size_t kBatchBytesMax = size_t{4} << 20;

[[nodiscard]] const std::string& KeyOf(const kv::v1::BatchOperation& operation);
[[nodiscard]] const kv::v1::Condition& ConditionOf(const kv::v1::BatchOperation& operation);
// A check counts as a write, because it is evaluated in the log.
[[nodiscard]] bool IsWrite(const kv::v1::BatchOperation& operation);

// Checks what does not depend on the keyspace. An error is INVALID_FIELD, and its field includes
// the operation's position: operations[3].put.key. `what` is as for CheckLinearizable.
[[nodiscard]] absl::Status CheckBatch(const kv::v1::BatchRequest& request,
                                      std::string_view what = "batches");
// Checks the batch against the keyspace's routing rule and policy.
[[nodiscard]] absl::Status CheckBatchIn(const kv::v1::BatchRequest& request, RoutingRule rule,
                                        const kv::v1::KeyspacePolicy& policy);

// Adds the operation's path to the field of a validation error.
[[nodiscard]] absl::Status ErrorOfOperation(const kv::v1::BatchRequest& request, int position,
                                            const absl::Status& status);

// Returns the step of a log command. It takes key and value out of the operation.
[[nodiscard]] internal::v1::BatchStep StepOf(kv::v1::BatchOperation&& operation, int position,
                                             const kv::v1::KeyspacePolicy& policy);

// Returns the sequence number in the request id of one write of a non-atomic batch.
[[nodiscard]] uint64_t SequenceOf(const kv::v1::BatchRequest& request, int position);

// Splits one partition's operations into sequential stages, which alternate between reads and
// writes and may be empty. Operations on the same key keep their order. It uses as few stages as
// possible, because each costs a round trip.
class BatchStages {
 public:
  void Add(const kv::v1::BatchOperation& operation, int position);

  // Returns each stage's positions in order. Even stages read, and odd stages write.
  [[nodiscard]] const std::vector<std::vector<int>>& stages() const { return stages_; }
  [[nodiscard]] static bool Reads(size_t stage) { return stage % 2 == 0; }

 private:
  // Limits a stage's keys and values. A watch sends the writes of a log entry in one message, and
  // gRPC clients accept 4 MiB by default.
  static constexpr size_t kWriteStageBytesMax = size_t{2} << 20;

  std::vector<std::vector<int>> stages_;
  std::vector<size_t> write_bytes_;  // of each stage
  // The stage of the last operation on a key.
  absl::flat_hash_map<std::string, size_t> stage_of_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_BATCH_PLAN_H_
