// Attaches a kv.v1.ErrorDetail to an absl::Status and reads it back, in clients and nodes.
// docs/using/errors.md lists the reasons, their codes and what callers should do.
#ifndef PROTO_ERROR_DETAIL_H_
#define PROTO_ERROR_DETAIL_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "kv/v1/errors.pb.h"

namespace quorate {

[[nodiscard]] absl::StatusCode CodeOf(kv::v1::Reason reason);

// Returns a status with the reason's code and a detail. `message` names the problem and the fix.
[[nodiscard]] absl::Status MakeError(kv::v1::Reason reason, kv::v1::Outcome outcome,
                                     const std::string& message);
// The same from a filled detail (leader hint, retry delay, placement…).
[[nodiscard]] absl::Status MakeError(const kv::v1::ErrorDetail& detail, const std::string& message);
// Returns the error with the same code, message and detail, but for its outcome.
[[nodiscard]] absl::Status WithOutcome(absl::Status error, kv::v1::Outcome outcome);
// Returns UNAVAILABLE, not done, without a reason: the request certainly never left this process.
[[nodiscard]] absl::Status NeverSent(const std::string& message);
[[nodiscard]] bool IsNeverSent(const absl::Status& status);
// INVALID_ARGUMENT naming the field; not done.
[[nodiscard]] absl::Status InvalidField(const std::string& field, const std::string& message);
// Returns FAILED_PRECONDITION, not done, for a feature that the API has and this version lacks.
// `what` is the feature's name in the message.
[[nodiscard]] absl::Status NotAvailableYet(const std::string& field, const std::string& what);

// The detail, or nothing when the status is OK or carries none.
[[nodiscard]] std::optional<kv::v1::ErrorDetail> DetailOf(const absl::Status& status);
[[nodiscard]] kv::v1::Reason ReasonOf(const absl::Status& status);
// Returns OUTCOME_UNKNOWN for an error without a detail, which is the safe assumption for a write.
[[nodiscard]] kv::v1::Outcome OutcomeOf(const absl::Status& status);

}  // namespace quorate

#endif  // PROTO_ERROR_DETAIL_H_
