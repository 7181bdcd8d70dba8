// Interprets the errors that nodes send, including nodes of newer versions.
#ifndef CLIENT_SRC_TRANSPORT_NODE_ERROR_H_
#define CLIENT_SRC_TRANSPORT_NODE_ERROR_H_

#include <string>

#include "absl/status/status.h"
#include "kv/v1/errors.pb.h"
#include "proto/result_status.h"

namespace quorate::client {

// Builds the status for a reason that this version does not know. It keeps the received code, which
// cannot be derived, and the detail, which holds the outcome and the retry delay.
[[nodiscard]] absl::Status ErrorOfUnknownReason(int code, const kv::v1::ErrorDetail& detail,
                                                const std::string& message);

// Returns the status of one operation of a batch or a pipeline.
template <class Answer>
[[nodiscard]] absl::Status StatusOfAnswer(const Answer& answer) {
  if (answer.code() != 0 && !kv::v1::Reason_IsValid(answer.error().reason())) {
    return ErrorOfUnknownReason(answer.code(), answer.error(), answer.message());
  }
  return StatusIn(answer);
}

// Returns whether a write with this error may have been applied: any outcome but NOT_DONE.
[[nodiscard]] bool MayBeApplied(const absl::Status& error);

// Returns `error` with "node ADDRESS: " before its message, for a caller that asks several nodes.
// It keeps the code and IsNeverSent, but no other detail.
[[nodiscard]] absl::Status ErrorAtNode(const std::string& address, const absl::Status& error);

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_NODE_ERROR_H_
