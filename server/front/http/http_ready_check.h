#ifndef SERVER_FRONT_HTTP_HTTP_READY_CHECK_H_
#define SERVER_FRONT_HTTP_HTTP_READY_CHECK_H_

#include <string>

#include "absl/status/status.h"

namespace quorate {

// Queries /readyz at `address`, or on loopback if that is a wildcard, and blocks for a few seconds
// at most. Returns OK if the node is ready, FailedPrecondition with the cause if it is not, and
// Unavailable if it does not respond.
absl::Status CheckReadyOverHttp(const std::string& address);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_READY_CHECK_H_
