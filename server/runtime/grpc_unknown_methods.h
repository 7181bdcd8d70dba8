#ifndef SERVER_RUNTIME_GRPC_UNKNOWN_METHODS_H_
#define SERVER_RUNTIME_GRPC_UNKNOWN_METHODS_H_

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/server_builder.h>

#include "server/runtime/grpc_completion_loop.h"

namespace quorate {

// Answers calls of unknown methods with UNIMPLEMENTED. gRPC would do that on the server's own
// queue, which nobody polls if the server uses a shared loop (GrpcCompletionLoop::Start).
//
// Owned by that loop; outlives the server and its work.
class GrpcUnknownMethods {
 public:
  void Register(grpc::ServerBuilder& builder) { builder.RegisterAsyncGenericService(&service_); }
  // Accepts calls until the server shuts down. Call it once, after the server has started.
  void Accept(GrpcWork* work);

 private:
  class Call;

  grpc::AsyncGenericService service_;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_GRPC_UNKNOWN_METHODS_H_
