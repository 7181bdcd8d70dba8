#ifndef COMMON_GRPC_LOG_H_
#define COMMON_GRPC_LOG_H_

namespace quorate {

// Discards gRPC's own log lines, which name its source files rather than causes, unless
// GRPC_VERBOSITY is set. Called by main().
void SilenceGrpcLog();

}  // namespace quorate

#endif  // COMMON_GRPC_LOG_H_
