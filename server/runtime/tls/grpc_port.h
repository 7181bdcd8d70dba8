// A port of a gRPC server that takes plaintext, TLS or both.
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
  // Of kvd, without dashes: names the port in errors and metrics.
  std::string option;
  size_t connections_max = 0;
  // Outlives the port. Null: plaintext.
  NodeTls* tls = nullptr;
  // A handshake fails without a certificate. One that is shown has to be trusted in any case.
  bool needs_certificate = false;
};

// Hands each connection to gRPC as what its first byte says it is, and closes those that the mode
// does not take.
//
// Owned by its server. Order: Listen, AddTo, the server is built, Start; Stop before it shuts down.
class GrpcPort {
 public:
  // Fails as GrpcAcceptor::Listen.
  static absl::StatusOr<std::unique_ptr<GrpcPort>> Listen(const GrpcPortOptions& options);

  void AddTo(grpc::ServerBuilder& builder);
  void Start();
  void Stop() { acceptor_->Stop(); }

  [[nodiscard]] GrpcAcceptor& acceptor() const { return *acceptor_; }

 private:
  using Entrance = grpc::experimental::ExternalConnectionAcceptor;

  explicit GrpcPort(GrpcPortOptions options) : options_(std::move(options)) {}
  // Null: it is not taken.
  Entrance* EntranceOf(int descriptor);

  const GrpcPortOptions options_;
  std::shared_ptr<grpc::ServerCredentials> credentials_;
  std::unique_ptr<Entrance> plaintext_;  // null where that is not taken
  std::unique_ptr<Entrance> tls_;        // likewise
  std::unique_ptr<GrpcAcceptor> acceptor_;
};

// The HolderName of the certificate that the caller has shown; empty: it has shown none.
[[nodiscard]] std::string CertificateNameOf(const grpc::ServerContext& context);
// Whether the call came over TLS, and not with a node's certificate.
[[nodiscard]] bool IsTlsOfAnotherThanANode(const grpc::ServerContext& context);

}  // namespace quorate

#endif  // SERVER_RUNTIME_TLS_GRPC_PORT_H_
