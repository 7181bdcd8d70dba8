#ifndef SERVER_RUNTIME_TLS_GRPC_PORT_H_
#define SERVER_RUNTIME_TLS_GRPC_PORT_H_

#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/runtime/grpc_acceptor.h"

namespace quorate {

class NodeTls;

struct GrpcPortOptions {
  std::string address;
  // The kvd flag, without dashes, that identifies the port in errors and metrics.
  std::string option;
  size_t connections_max = 0;
  // Outlives the port. Null: plaintext.
  NodeTls* tls = nullptr;
  // Requires a client certificate. One that is presented must be trusted either way.
  bool needs_certificate = false;
};

// A gRPC server port that accepts plaintext, TLS or both. It detects the protocol from a
// connection's first byte, and closes the connection if the TLS mode forbids that protocol.
//
// Owned by its server. Call Listen and AddTo, build the server, then Start; Stop before shutdown.
class GrpcPort {
 public:
  // Fails as GrpcAcceptor::Listen.
  static absl::StatusOr<std::unique_ptr<GrpcPort>> Listen(const GrpcPortOptions& options);

  void AddTo(grpc::ServerBuilder& builder);
  void Start();
  void Stop() { acceptor_->Stop(); }

  [[nodiscard]] GrpcAcceptor& acceptor() const { return *acceptor_; }

 private:
  using ExternalAcceptor = grpc::experimental::ExternalConnectionAcceptor;

  explicit GrpcPort(GrpcPortOptions options) : options_(std::move(options)) {}
  // Returns null if the connection is refused.
  ExternalAcceptor* AcceptorFor(int descriptor);

  const GrpcPortOptions options_;
  std::shared_ptr<grpc::ServerCredentials> credentials_;
  std::unique_ptr<ExternalAcceptor> plaintext_;  // null if the mode forbids it
  std::unique_ptr<ExternalAcceptor> tls_;        // likewise
  std::unique_ptr<GrpcAcceptor> acceptor_;
};

// Returns the HolderName of the caller's certificate; empty if it presented none.
[[nodiscard]] std::string CertificateNameOf(const grpc::ServerContext& context);
// Whether the call came over TLS but without a node's certificate.
[[nodiscard]] bool IsTlsFromNonNode(const grpc::ServerContext& context);

}  // namespace quorate

#endif  // SERVER_RUNTIME_TLS_GRPC_PORT_H_
