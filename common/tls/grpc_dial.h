// Channels to nodes, with TLS or without.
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

// How connections are made. With TLS the other side has to show a certificate of the authorities
// for the host kNodeName, whatever its address: addresses are learned from the cluster and change.
//
// A value; any thread.
class GrpcDial {
 public:
  // In plaintext.
  GrpcDial() = default;
  // With these for good.
  static GrpcDial With(const TlsTexts& texts);
  // With what the files hold when a connection is made, a second ago at most. Has a thread of
  // gRPC's. In plaintext where no authorities are named.
  static GrpcDial Following(const TlsPaths& paths);

  // By how much the time that a connection may take grows: TLS adds round trips, and its turn.
  [[nodiscard]] int connect_time_factor() const { return tls_ == nullptr ? 1 : 3; }

  [[nodiscard]] std::shared_ptr<grpc::Channel> ChannelTo(const std::string& address,
                                                         grpc::ChannelArguments arguments) const;

 private:
  std::shared_ptr<grpc::ChannelCredentials> tls_;  // null: plaintext
};

}  // namespace quorate

#endif  // COMMON_TLS_GRPC_DIAL_H_
