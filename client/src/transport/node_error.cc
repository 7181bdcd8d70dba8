#include "client/src/transport/node_error.h"

#include "absl/strings/cord.h"
#include "proto/error_detail.h"

namespace quorate::client {

absl::Status ErrorOfUnknownReason(int code, const kv::v1::ErrorDetail& detail,
                                  const std::string& message) {
  absl::Status status(static_cast<absl::StatusCode>(code), message);
  MakeError(detail, "").ForEachPayload([&status](auto type, const absl::Cord& payload) {
    status.SetPayload(type, payload);
  });
  return status;
}

bool MayBeApplied(const absl::Status& error) {
  return OutcomeOf(error) != kv::v1::OUTCOME_NOT_DONE;
}

absl::Status ErrorAtNode(const std::string& address, const absl::Status& error) {
  const std::string message = "node " + address + ": " + std::string(error.message());
  return IsNeverSent(error) ? NeverSent(message) : absl::Status(error.code(), message);
}

}  // namespace quorate::client
