// The watches of GrpcTransport.
#ifndef CLIENT_SRC_TRANSPORT_GRPC_WATCH_H_
#define CLIENT_SRC_TRANSPORT_GRPC_WATCH_H_

#include <memory>

#include "client/src/transport/grpc_call.h"
#include "client/src/transport/transport.h"

namespace quorate::client {

// Starts a stream as one of `calls`, so closing them ends it; the WatchChannel may outlive them.
// The caller must have incremented node->watches, which is decremented when the stream ends.
[[nodiscard]] std::unique_ptr<WatchChannel> OpenGrpcWatch(GrpcCalls* calls,
                                                          std::shared_ptr<GrpcNode> node,
                                                          const kv::v1::WatchRequest& request);

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_WATCH_H_
