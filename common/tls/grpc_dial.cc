#include "common/tls/grpc_dial.h"

#include <grpc/grpc.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <openssl/crypto.h>

#include "common/tls/tls_material.h"

namespace quorate {
namespace {

// OpenSSL frees its locks at exit unless its first caller forbids that. gRPC's threads outlive the
// last channel, and one that is still in a handshake then would crash a program that was done.
[[maybe_unused]] const int kOpenSslOutlivesExit =
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

}  // namespace

GrpcDial GrpcDial::With(const TlsTexts& texts) {
  GrpcDial dial;
  dial.tls_ = grpc::SslCredentials(
      {.pem_root_certs = texts.ca, .pem_private_key = texts.key, .pem_cert_chain = texts.cert});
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
    dial.tls_ = grpc::experimental::TlsCredentials(options);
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
