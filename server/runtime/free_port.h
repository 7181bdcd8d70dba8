#ifndef SERVER_RUNTIME_FREE_PORT_H_
#define SERVER_RUNTIME_FREE_PORT_H_

#include "absl/status/statusor.h"

namespace quorate {

// Returns a TCP port of 127.0.0.1 that was free a moment ago, or RESOURCE_EXHAUSTED. Another
// process may take it first, so the caller must be ready to retry.
[[nodiscard]] absl::StatusOr<int> FreeLoopbackPort();

}  // namespace quorate

#endif  // SERVER_RUNTIME_FREE_PORT_H_
