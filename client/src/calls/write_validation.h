// Which conditions and which ttl an operation can have. Pure.
#ifndef CLIENT_SRC_CALLS_WRITE_VALIDATION_H_
#define CLIENT_SRC_CALLS_WRITE_VALIDATION_H_

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "quorate/batch.h"
#include "quorate/cluster.h"
#include "quorate/options.h"

namespace quorate::client {

// Of a single call, or of one operation of a batch.
struct OperationTerms {
  BatchOperation::Kind kind = BatchOperation::Kind::kPut;
  size_t value_bytes = 0;
  std::optional<std::chrono::milliseconds> ttl{};
  std::optional<size_t> position{};  // in its batch
};

// OK, or INVALID_FIELD: it makes no sense, or no request could carry it.
[[nodiscard]] absl::Status CheckTerms(const OperationTerms& terms, const Condition& condition);
[[nodiscard]] absl::Status CheckTtlBounds(const std::string& field,
                                          std::optional<std::chrono::milliseconds> ttl);
// Of the knobs of a policy that are times.
[[nodiscard]] absl::Status CheckPolicyTimes(const Policy& policy);

[[nodiscard]] bool IsConditional(const Condition& condition);
// Of the value that it names.
[[nodiscard]] size_t ConditionBytes(const Condition& condition);

// "90 s", "30 min", "7 d": in the largest unit that says it exactly.
[[nodiscard]] std::string TtlInWords(std::chrono::milliseconds ttl);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_WRITE_VALIDATION_H_
