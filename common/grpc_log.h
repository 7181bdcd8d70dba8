// gRPC's own lines on standard error name its source files, not causes.
#ifndef COMMON_GRPC_LOG_H_
#define COMMON_GRPC_LOG_H_

namespace quorate {

// For main(): drops them, unless GRPC_VERBOSITY asks for them.
void SilenceGrpcLog();

}  // namespace quorate

#endif  // COMMON_GRPC_LOG_H_
