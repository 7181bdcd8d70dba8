// Errors as nodes send them, those of later versions too.
#ifndef CLIENT_SRC_TRANSPORT_NODE_ERROR_H_
#define CLIENT_SRC_TRANSPORT_NODE_ERROR_H_

#include <string>

#include "absl/status/status.h"
#include "kv/v1/errors.pb.h"
#include "proto/result_status.h"

namespace quorate::client {

// Of a reason that this version does not know, no code can be derived: it keeps the one that it
// came with, and its detail, which has the outcome and the delay.
[[nodiscard]] absl::Status ErrorOfUnknownReason(int code, const kv::v1::ErrorDetail& detail,
                                                const std::string& message);

// Of one operation of a batch or a pipeline.
template <class Answer>
[[nodiscard]] absl::Status StatusOfAnswer(const Answer& answer) {
  if (answer.code() != 0 && !kv::v1::Reason_IsValid(answer.error().reason())) {
    return ErrorOfUnknownReason(answer.code(), answer.error(), answer.message());
  }
  return StatusIn(answer);
}

// A write that ended in this error may have been applied: so with any outcome but NOT_DONE.
[[nodiscard]] bool MayBeApplied(const absl::Status& error);

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_NODE_ERROR_H_
