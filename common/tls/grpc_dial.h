#ifndef COMMON_TLS_GRPC_DIAL_H_
#define COMMON_TLS_GRPC_DIAL_H_

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <memory>
#include <string>

#include "common/tls/tls_settings.h"

namespace quorate {

struct TlsTexts;

// Creates gRPC channels to nodes. With TLS, the server must present a trusted certificate for the
// host name kNodeName whatever its address, since addresses come from the cluster and can change.
//
// Copyable and thread-safe.
class GrpcDial {
 public:
  // Uses plaintext.
  GrpcDial() = default;
  // Uses TLS with fixed certificates.
  static GrpcDial With(const TlsTexts& texts);
  // Uses TLS with files that a gRPC thread reloads every second, or plaintext if no CA file is set.
  static GrpcDial Following(const TlsPaths& paths);

  // The multiplier for connect timeouts: TLS adds round trips, and nodes queue handshakes.
  [[nodiscard]] int connect_time_factor() const { return tls_ == nullptr ? 1 : 3; }

  [[nodiscard]] std::shared_ptr<grpc::Channel> ChannelTo(const std::string& address,
                                                         grpc::ChannelArguments arguments) const;

 private:
  std::shared_ptr<grpc::ChannelCredentials> tls_;  // null: plaintext
};

}  // namespace quorate

#endif  // COMMON_TLS_GRPC_DIAL_H_
