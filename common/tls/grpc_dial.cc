#include "common/tls/grpc_dial.h"

#include <grpc/grpc.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <utility>

#include "common/tls/grpc_exit.h"
#include "common/tls/tls_material.h"

namespace quorate {
namespace {

// Returns the same credentials, which count as a GrpcTlsUse while a dial holds them.
std::shared_ptr<grpc::ChannelCredentials> AsTlsUse(std::shared_ptr<grpc::ChannelCredentials> tls) {
  struct Used {
    GrpcTlsUse use;
    std::shared_ptr<grpc::ChannelCredentials> tls;
  };
  const auto used = std::make_shared<Used>();
  used->tls = std::move(tls);
  return {used, used->tls.get()};
}

}  // namespace

GrpcDial GrpcDial::With(const TlsTexts& texts) {
  GrpcDial dial;
  dial.tls_ = AsTlsUse(grpc::SslCredentials(
      {.pem_root_certs = texts.ca, .pem_private_key = texts.key, .pem_cert_chain = texts.cert}));
  return dial;
}

GrpcDial GrpcDial::Following(const TlsPaths& paths) {
  GrpcDial dial;
  if (paths.ca.empty()) {
    return dial;
  }
  grpc_init();  // the options, unlike the credentials, do not initialise gRPC
  {
    grpc::experimental::TlsChannelCredentialsOptions options;
    options.set_certificate_provider(
        std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
            paths.key, paths.cert, paths.ca, /*refresh_interval_sec=*/1));
    options.watch_root_certs();
    if (!paths.cert.empty()) {
      options.watch_identity_key_cert_pairs();
    }
    dial.tls_ = AsTlsUse(grpc::experimental::TlsCredentials(options));
  }
  grpc_shutdown();
  return dial;
}

std::shared_ptr<grpc::Channel> GrpcDial::ChannelTo(const std::string& address,
                                                   grpc::ChannelArguments arguments) const {
  if (tls_ == nullptr) {
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  }
  arguments.SetSslTargetNameOverride(kNodeName);
  return grpc::CreateCustomChannel(address, tls_, arguments);
}

}  // namespace quorate
