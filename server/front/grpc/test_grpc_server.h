// What the tests of the gRPC front share.
#ifndef SERVER_FRONT_GRPC_TEST_GRPC_SERVER_H_
#define SERVER_FRONT_GRPC_TEST_GRPC_SERVER_H_

#include "server/front/fake_admin.h"
#include "server/front/fake_key_value.h"
#include "server/front/grpc/grpc_server.h"

namespace quorate {

struct TestServerOptions : GrpcServerOptions, RequestEntryOptions {};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_TEST_GRPC_SERVER_H_
