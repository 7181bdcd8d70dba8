#include "server/front/resp/error_replies.h"

#include <fmt/format.h>

#include "proto/error_detail.h"
#include "server/redis/reply_writer.h"

namespace quorate::resp {

bool IsTransient(const absl::Status& error) {
  const auto detail = DetailOf(error);
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
         (detail &&
          (detail->retry_delay_ms() != 0 || detail->reason() == kv::v1::REASON_QUEUE_FULL));
}

bool IsOutOfSpace(const absl::Status& error) {
  const auto detail = DetailOf(error);
  return detail && detail->reason() == kv::v1::REASON_QUOTA_EXCEEDED &&
         !detail->field().ends_with("_per_second");
}

std::string OutOfSpaceError(const absl::Status& error) {
  return "OOM command not allowed: " + std::string(error.message());
}

std::string NotDoneError(const absl::Status& error, std::string_view keyspace) {
  const std::string why(error.message());
  switch (ReasonOf(error)) {
    case kv::v1::REASON_NO_NAME:
      return "NOAUTH " + why;
    case kv::v1::REASON_NO_GRANT:
      return "NOPERM " + why;
    case kv::v1::REASON_NOT_A_NUMBER:
      return "ERR value is not an integer or out of range";
    case kv::v1::REASON_NUMBER_OVERFLOW:
      return "ERR increment or decrement would overflow";
    case kv::v1::REASON_KEYSPACE_NOT_FOUND:
      return fmt::format(
          "ERR no keyspace is named {0}: create it with `kvctl keyspace create {0} --routing "
          "redis`, or give another's name as the user name",
          keyspace);
    // The node may be joining, or another replica may take over.
    case kv::v1::REASON_NOT_INITIALISED:
    case kv::v1::REASON_CORRUPT:
    case kv::v1::REASON_CONFLICT:
      return "TRYAGAIN not done: " + why;
    default:
      return IsOutOfSpace(error) ? OutOfSpaceError(error)
                                 : (IsTransient(error) ? "TRYAGAIN not done: " : "ERR ") + why;
  }
}

std::string UnknownOutcomeError(const absl::Status& error) {
  return "UNKNOWN the command may or may not take effect: " + std::string(error.message());
}

std::string EncodeError(std::string_view error) {
  std::string encoded;
  redis::ReplyWriter(&encoded, /*resp3=*/false).Error(error);
  return encoded;
}

}  // namespace quorate::resp
