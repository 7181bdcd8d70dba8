// Reads the caller and the deadline of a gRPC call.
#ifndef SERVER_FRONT_GRPC_GRPC_CALL_CONTEXT_H_
#define SERVER_FRONT_GRPC_GRPC_CALL_CONTEXT_H_

#include <grpcpp/server_context.h>

#include <optional>

#include "kv/v1/key_value.pb.h"
#include "server/entry/services.h"

namespace quorate {

class GrpcPort;

// Returns the earlier of the gRPC deadline and header.timeout_ms, or nullopt if neither is set. The
// gRPC deadline is shortened a little, so that the client still receives the response, which says
// whether a write may have happened.
std::optional<MonotonicTime> ExplicitDeadline(const grpc::ServerContext& server_context,
                                              const kv::v1::RequestHeader* header,
                                              MonotonicTime now);

// `port` accepted the call's connection. If it is null, the caller's account is not checked.
[[nodiscard]] std::shared_ptr<const internal::v1::Caller> CallerOf(
    const grpc::ServerContext& server_context, const GrpcPort* port);

// Cancels a call whose client is not reading with RESOURCE_EXHAUSTED, and drops the unsent data.
// The status bypasses flow control, but carries no ErrorDetail.
void CancelUnread(grpc::ServerContext& server_context);

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_CALL_CONTEXT_H_
