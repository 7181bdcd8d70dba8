// Keeps OpenSSL from freeing its state at exit while gRPC's threads still use it.
//
// gRPC ends its threads some time after its last channel is gone, and one may be in a handshake
// until then. So OpenSSL is asked not to clean up at exit. Only its first caller can ask that, and
// a shared library's initialiser, such as cpp-httplib's, runs before any of ours. The cleanup then
// takes place, after the program's own exit handlers and destructors, and first waits for gRPC.
#ifndef COMMON_TLS_GRPC_EXIT_H_
#define COMMON_TLS_GRPC_EXIT_H_

#include <chrono>

namespace quorate {

// gRPC needs milliseconds, but never ends if the program has left channels of its own open.
inline constexpr std::chrono::seconds kGrpcEndWaitMax{2};

// Stands for one user of gRPC with TLS. Once there was one, OpenSSL's cleanup waits for gRPC to
// end, unless one still exists: gRPC then cannot end. Any thread may create and destroy it.
class GrpcTlsUse {
 public:
  GrpcTlsUse();
  ~GrpcTlsUse();
  GrpcTlsUse(const GrpcTlsUse&) = delete;
  GrpcTlsUse& operator=(const GrpcTlsUse&) = delete;
};

}  // namespace quorate

#endif  // COMMON_TLS_GRPC_EXIT_H_
