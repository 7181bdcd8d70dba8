// Pure functions that convert the replication layer's answers to per-operation results.
#ifndef SERVER_SERVICE_BATCH_RESULT_H_
#define SERVER_SERVICE_BATCH_RESULT_H_

#include "absl/status/status.h"
#include "internal/v1/command.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/replication/replica_answers.h"

namespace quorate {

// Single operations return these errors too.
[[nodiscard]] absl::Status KeyNotFound();
[[nodiscard]] absl::Status ConditionIsFalse(const internal::v1::AppliedResult& result);
// Returns why a single write was rejected when applied, or OK if it took effect.
[[nodiscard]] absl::Status RefusalOf(const internal::v1::AppliedResult& result);
[[nodiscard]] absl::Status AnswerTooLarge();
// Returns the error for an operation skipped because an earlier one in its partition failed with
// `first`. The reason is the same, so that callers retry both, in order.
[[nodiscard]] absl::Status NotTried(const absl::Status& first);

[[nodiscard]] kv::v1::BatchResult RefusedResult(const absl::Status& status);
// These two fill in only the receipt's position. The caller adds the rest.
[[nodiscard]] kv::v1::BatchResult ReadResult(ReadAnswer answer);
// `answer` is the answer to the whole command.
[[nodiscard]] kv::v1::BatchResult StepResult(internal::v1::AppliedResult step, bool is_get,
                                             const WriteAnswer& answer);

}  // namespace quorate

#endif  // SERVER_SERVICE_BATCH_RESULT_H_
