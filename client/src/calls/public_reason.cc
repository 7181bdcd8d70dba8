#include "client/src/calls/public_reason.h"

#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// Maps an error that did not come from a Quorate node.
Reason ReasonOfCode(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kPermissionDenied:
      return Reason::kNotAuthorised;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return Reason::kInvalidArgument;
    case absl::StatusCode::kUnimplemented:
      return Reason::kNotAvailableYet;
    case absl::StatusCode::kResourceExhausted:
      return Reason::kOverloaded;
    default:
      return Reason::kUnreachable;
  }
}

// Maps a node's error whose reason this version does not know. It never returns a reason that
// describes a key's contents, such as kKeyNotFound, because programs act on those.
Reason ReasonOfUnknown(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kUnavailable:
      return Reason::kCannotServe;
    case absl::StatusCode::kDeadlineExceeded:
      return Reason::kDeadline;
    case absl::StatusCode::kDataLoss:
      return Reason::kCorrupt;
    case absl::StatusCode::kInternal:
      return Reason::kInternal;
    default:
      return ReasonOfCode(code) == Reason::kUnreachable ? Reason::kRefused : ReasonOfCode(code);
  }
}

}  // namespace

Reason PublicReason(const absl::Status& status) {
  switch (ReasonOf(status)) {
    case kv::v1::REASON_INVALID_FIELD:
    case kv::v1::REASON_ANSWER_TOO_LARGE:
      return Reason::kInvalidArgument;
    case kv::v1::REASON_KEY_NOT_FOUND:
      return Reason::kKeyNotFound;
    case kv::v1::REASON_KEYSPACE_NOT_FOUND:
      return Reason::kKeyspaceNotFound;
    case kv::v1::REASON_KEYSPACE_EXISTS:
      return Reason::kKeyspaceExists;
    case kv::v1::REASON_CONDITION_FALSE:
    case kv::v1::REASON_BATCH_NOT_APPLIED:
      return Reason::kConditionFalse;
    case kv::v1::REASON_NOT_A_NUMBER:
      return Reason::kNotANumber;
    case kv::v1::REASON_NUMBER_OVERFLOW:
      return Reason::kNumberOverflow;
    case kv::v1::REASON_NOT_INITIALISED:
      return Reason::kNotInitialised;
    case kv::v1::REASON_NOT_AVAILABLE_YET:
      return Reason::kNotAvailableYet;
    case kv::v1::REASON_WRONG_CLUSTER:
    case kv::v1::REASON_TOKEN_OF_OLDER_ERA:
    case kv::v1::REASON_NEEDS_RAFT:
    case kv::v1::REASON_TOO_MANY_SIBLINGS:
    case kv::v1::REASON_CHANGES_GONE:
      return Reason::kRefused;
    case kv::v1::REASON_NOT_LEADER:
    case kv::v1::REASON_NO_LEADER:
    case kv::v1::REASON_WRONG_NODE:
    case kv::v1::REASON_STALE_EPOCH:
    case kv::v1::REASON_LEADER_LOST:
    case kv::v1::REASON_SHUTTING_DOWN:
    case kv::v1::REASON_STORE_POISONED:
    case kv::v1::REASON_TOO_FEW_OWNERS:
    case kv::v1::REASON_TOO_STALE:
      return Reason::kCannotServe;
    case kv::v1::REASON_DEADLINE:
      return Reason::kDeadline;
    case kv::v1::REASON_QUEUE_FULL:
    case kv::v1::REASON_LOG_FULL:
    case kv::v1::REASON_MEMORY_PRESSURE:
    case kv::v1::REASON_CONFLICT:
      return Reason::kOverloaded;
    case kv::v1::REASON_QUOTA_EXCEEDED:  // programs wait where they are told kOverloaded
      return DetailOf(status)->retry_delay_ms() > 0 ? Reason::kOverloaded : Reason::kRefused;
    case kv::v1::REASON_REQUEST_ID_EXPIRED:
      return Reason::kRequestIdExpired;
    case kv::v1::REASON_CORRUPT:
      return Reason::kCorrupt;
    case kv::v1::REASON_UNSPECIFIED:
      return ReasonOfCode(status.code());
    default:  // INTERNAL_FAULT too
      return ReasonOfUnknown(status.code());
  }
}

}  // namespace quorate::client
