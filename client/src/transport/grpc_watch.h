// The watches of GrpcTransport.
#ifndef CLIENT_SRC_TRANSPORT_GRPC_WATCH_H_
#define CLIENT_SRC_TRANSPORT_GRPC_WATCH_H_

#include <memory>

#include "client/src/transport/grpc_call.h"
#include "client/src/transport/transport.h"

namespace quorate::client {

// Begins a stream as one of `calls`, so that closing those ends it; the line may outlive them. The
// caller has counted it in node->watches, and it is taken off there when gRPC is through with it.
[[nodiscard]] std::unique_ptr<WatchChannel> OpenGrpcWatch(GrpcCalls* calls,
                                                          std::shared_ptr<GrpcNode> node,
                                                          const kv::v1::WatchRequest& request);

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_WATCH_H_
