// Converts between absl::Status and grpc::Status, keeping the ErrorDetail. For gRPC adapters only.
#ifndef PROTO_GRPC_STATUS_H_
#define PROTO_GRPC_STATUS_H_

#include <grpcpp/support/status.h>

#include "absl/status/status.h"

namespace quorate {

// A session token that would not fit is left out; a second detail then has its newest entry.
[[nodiscard]] grpc::Status ToGrpc(const absl::Status& status);
// A status whose trailer holds no readable detail keeps code and message, without a detail.
[[nodiscard]] absl::Status FromGrpc(const grpc::Status& status);

}  // namespace quorate

#endif  // PROTO_GRPC_STATUS_H_
