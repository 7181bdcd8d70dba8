#include "server/runtime/tls/grpc_port.h"

#include <grpc/grpc_security.h>
#include <grpcpp/security/server_credentials.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <bit>

#include "common/address.h"
#include "common/local_accounts.h"
#include "common/status_macros.h"
#include "common/tls/certificate.h"
#include "common/tls/grpc_exit.h"
#include "server/runtime/log.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

// A connection must have finished its handshakes by then.
constexpr int kPortHandshakeTimeoutMs = 10'000;

// Fetches the node's keys at each handshake. gRPC's own file watcher loads whatever the files hold,
// and then fails all handshakes until they match again.
class FreshCredentials final : public grpc::ServerCredentials {
 public:
  FreshCredentials(const NodeTls* tls, bool needs_certificate)
      : tls_(tls), needs_certificate_(needs_certificate) {}

  void SetAuthMetadataProcessor(
      const std::shared_ptr<grpc::AuthMetadataProcessor>& /*processor*/) override {}

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    grpc_server_credentials* const credentials = grpc_ssl_server_credentials_create_with_options(
        grpc_ssl_server_credentials_create_options_using_config_fetcher(
            needs_certificate_ ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
                               : GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY,
            Fetch, this));
    const int port = grpc_server_add_http2_port(server, address.c_str(), credentials);
    grpc_server_credentials_release(credentials);
    return port;
  }

  // Called when the server is built, and whenever a connection is handed to gRPC.
  static grpc_ssl_certificate_config_reload_status Fetch(
      void* data, grpc_ssl_server_certificate_config** config) {
    auto* const self = static_cast<FreshCredentials*>(data);
    auto keys = self->tls_->keys();
    if (keys == self->given_) {
      return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    }
    const grpc_ssl_pem_key_cert_pair own{.private_key = keys->texts.key.c_str(),
                                         .cert_chain = keys->texts.cert.c_str()};
    *config = grpc_ssl_server_certificate_config_create(keys->texts.ca.c_str(), &own, 1);
    self->given_ = std::move(keys);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const GrpcTlsUse use_;
  const NodeTls* const tls_;
  const bool needs_certificate_;
  std::shared_ptr<const NodeKeys> given_;
};

// Converts gRPC's "ipv4:127.0.0.1:5000" or "ipv6:%5B::1%5D:5000" to that form.
std::string AddressInPeerUri(std::string_view peer) {
  std::string address(peer.substr(peer.find(':') + 1));
  for (const std::string_view bracket : {"%5B", "%5D", "[", "]"}) {
    if (const size_t at = address.find(bracket); at != std::string::npos) {
      address.erase(at, bracket.size());
    }
  }
  return address;
}

// The common name is not enough, since another CA may give it to a user. A node starts only with a
// certificate that passes this.
bool ShowsNodeCertificate(const grpc::AuthContext& auth) {
  const std::vector<grpc::string_ref> shown =
      auth.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  if (shown.size() != 1) {
    return false;
  }
  const auto chain = ParseCertificates({shown[0].data(), shown[0].size()});
  return chain.ok() && CheckNamedNode(chain->front()).ok() &&
         X509_check_purpose(chain->front().x509(), X509_PURPOSE_SSL_SERVER, 0) == 1;
}

}  // namespace

absl::StatusOr<std::unique_ptr<GrpcPort>> GrpcPort::Listen(const GrpcPortOptions& options) {
  ASSIGN_OR_RETURN(auto acceptor, GrpcAcceptor::Listen(options.address, "--" + options.option,
                                                       options.connections_max));
  std::unique_ptr<GrpcPort> port(new GrpcPort(options));
  port->acceptor_ = std::move(acceptor);
  return port;
}

void GrpcPort::AddTo(grpc::ServerBuilder& builder) {
  constexpr auto kFromDescriptor =
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD;
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kPortHandshakeTimeoutMs);
  if (ModeOf(options_.tls) != TlsMode::kRequire) {
    plaintext_ = builder.experimental().AddExternalConnectionAcceptor(
        kFromDescriptor, grpc::InsecureServerCredentials());
  }
  if (ModeOf(options_.tls) != TlsMode::kOff) {
    credentials_ = std::make_shared<FreshCredentials>(options_.tls, options_.needs_certificate);
    tls_ = builder.experimental().AddExternalConnectionAcceptor(kFromDescriptor, credentials_);
  }
}

void GrpcPort::Start() {
  const auto take = [this](int listener, int descriptor) {
    ExternalAcceptor* const entrance = AcceptorFor(descriptor);
    if (entrance == nullptr || !CheckAccount(descriptor, entrance == plaintext_.get())) {
      close(descriptor);
      return;
    }
    ExternalAcceptor::NewConnectionParameters connection;
    connection.listener_fd = listener;
    connection.fd = descriptor;
    entrance->HandleNewConnection(&connection);
  };
  acceptor_->Start(take, tls_ ? GrpcAcceptor::When::kReadable : GrpcAcceptor::When::kAccepted);
}

GrpcPort::ExternalAcceptor* GrpcPort::AcceptorFor(int descriptor) {
  if (tls_ == nullptr) {
    return plaintext_.get();
  }
  const Opening opening = OpeningOf(descriptor);
  if (opening != Opening::kTls && opening != Opening::kPlaintext) {
    return nullptr;
  }
  options_.tls->Count(options_.option, opening);
  return opening == Opening::kTls ? tls_.get() : plaintext_.get();
}

bool GrpcPort::CheckAccount(int descriptor, bool is_plaintext) {
  if (options_.accounts == nullptr || (options_.needs_certificate && !is_plaintext)) {
    return true;
  }
  const bool is_admitted = options_.accounts->Admits(descriptor);
  const uint64_t others = is_admitted ? 0 : ++other_accounts_;
  std::string address = AddressOfOtherEnd(descriptor);
  if (options_.needs_certificate) {
    if (std::has_single_bit(others)) {  // ever more rarely, or a flood would fill the log
      LogWarning("peer/account_refused",
                 {{"from", address},
                  {"connections", others},
                  {"fix", "if it is a node, name its account with --allow-account"}});
    }
    return is_admitted;
  }
  // Without its address, a connection could pass for an earlier one from the same port.
  if (address.empty()) {
    return false;
  }
  const MutexLock lock(&mutex_);
  if (is_admitted) {
    admitted_.insert(std::move(address));
  } else {
    admitted_.erase(address);
  }
  return true;
}

bool GrpcPort::IsOtherAccount(std::string_view peer) const {
  if (other_accounts_.load() == 0) {
    return false;
  }
  const std::string address = AddressInPeerUri(peer);
  const MutexLock lock(&mutex_);
  return !admitted_.contains(address);
}

// Avoids gRPC's own property, which has only the first of several common names.
std::string CertificateNameOf(const grpc::ServerContext& context) {
  const auto auth = context.auth_context();
  const std::vector<grpc::string_ref> shown =
      auth->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return shown.size() == 1 ? HolderNameInPem({shown[0].data(), shown[0].size()}) : "";
}

bool IsTlsFromNonNode(const grpc::ServerContext& context) {
  const auto is = [auth = context.auth_context()](const char* property, const char* wanted) {
    const std::vector<grpc::string_ref> values = auth->FindPropertyValues(property);
    return values.size() == 1 && values.front() == wanted;
  };
  // A resumed session presents no certificate, and the original may have expired. Nodes never
  // resume sessions.
  const bool is_node = ShowsNodeCertificate(*context.auth_context()) &&
                       !is(GRPC_SSL_SESSION_REUSED_PROPERTY, "true");
  return !is_node && !is(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME, "insecure");
}

}  // namespace quorate
