// Pure functions that turn the node's errors into those of Redis.
#ifndef SERVER_FRONT_RESP_ERROR_REPLIES_H_
#define SERVER_FRONT_RESP_ERROR_REPLIES_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace quorate::resp {

// Returns whether the same request may succeed soon.
[[nodiscard]] bool IsTransient(const absl::Status& error);
// Returns whether the keyspace or a disk has no room.
[[nodiscard]] bool IsOutOfSpace(const absl::Status& error);

// These return the error for a command that was not done, and for one that may have been.
[[nodiscard]] std::string NotDoneError(const absl::Status& error, std::string_view keyspace);
[[nodiscard]] std::string UnknownOutcomeError(const absl::Status& error);
[[nodiscard]] std::string OutOfSpaceError(const absl::Status& error);

[[nodiscard]] std::string EncodeError(std::string_view error);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_ERROR_REPLIES_H_
