// Pure checks of an operation's condition, value size and ttl.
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

// Describes a single call, or one operation of a batch.
struct OperationFields {
  BatchOperation::Kind kind = BatchOperation::Kind::kPut;
  size_t value_bytes = 0;
  std::optional<std::chrono::milliseconds> ttl{};
  std::optional<size_t> position{};  // in its batch
};

// Returns INVALID_FIELD if the combination is meaningless or too large for any request.
[[nodiscard]] absl::Status CheckOperationFields(const OperationFields& fields,
                                                const Condition& condition);
[[nodiscard]] absl::Status CheckTtlBounds(const std::string& field,
                                          std::optional<std::chrono::milliseconds> ttl);
// Checks the policy's `ttl` and `changes`.
[[nodiscard]] absl::Status CheckPolicyTimes(const Policy& policy);

[[nodiscard]] bool IsConditional(const Condition& condition);
// Returns the size of if_value, or 0.
[[nodiscard]] size_t ConditionBytes(const Condition& condition);

// Formats `ttl` in the largest unit that is exact: "90 s", "30 min", "7 d".
[[nodiscard]] std::string TtlInWords(std::chrono::milliseconds ttl);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_WRITE_VALIDATION_H_
