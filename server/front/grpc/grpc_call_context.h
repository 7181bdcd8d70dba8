// Builds a CallContext from a gRPC call.
#ifndef SERVER_FRONT_GRPC_GRPC_CALL_CONTEXT_H_
#define SERVER_FRONT_GRPC_GRPC_CALL_CONTEXT_H_

#include <grpcpp/server_context.h>

#include <optional>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "server/entry/services.h"

namespace quorate {

// Returns the request's header, or null if its type has none.
template <class Request>
const kv::v1::RequestHeader* HeaderOf(const Request& request) {
  if constexpr (requires { request.header(); }) {
    return &request.header();
  } else {
    return nullptr;
  }
}

// Returns the size of the request's key, or 0 if its type has none.
template <class Request>
size_t KeyBytesOf(const Request& request) {
  if constexpr (requires { request.key(); }) {
    return request.key().size();
  } else {
    return 0;
  }
}

// Returns the earlier of the gRPC deadline and header.timeout_ms, or nullopt if neither is set. The
// gRPC deadline is shortened a little, so that the client still receives the response, which says
// whether a write may have happened.
std::optional<MonotonicTime> ExplicitDeadline(const grpc::ServerContext& server_context,
                                              const kv::v1::RequestHeader* header,
                                              MonotonicTime now);

[[nodiscard]] std::shared_ptr<const internal::v1::Caller> CallerOf(
    const grpc::ServerContext& server_context);

// Leaves `caller` unset, because all operations of a stream share one.
CallContext MakeCallContext(const grpc::ServerContext& server_context,
                            const kv::v1::RequestHeader* header, Duration default_timeout,
                            const Clock& clock);

// Returns the error for a reply that the service destroyed without calling it.
absl::Status DroppedReplyError(bool writes);

// Cancels a call whose client is not reading with RESOURCE_EXHAUSTED, and drops the unsent data.
// The status bypasses flow control, but carries no ErrorDetail.
void CancelUnread(grpc::ServerContext& server_context);

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_CALL_CONTEXT_H_
