#ifndef CLIENT_SRC_CALLS_PUBLIC_REASON_H_
#define CLIENT_SRC_CALLS_PUBLIC_REASON_H_

#include "absl/status/status.h"
#include "quorate/result.h"

namespace quorate::client {

// The public reason of a server's or transport's error.
Reason PublicReason(const absl::Status& status);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_PUBLIC_REASON_H_
