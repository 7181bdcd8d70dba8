#ifndef SERVER_RUNTIME_TLS_GRPC_PORT_H_
#define SERVER_RUNTIME_TLS_GRPC_PORT_H_

#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "server/runtime/grpc_acceptor.h"

namespace quorate {

class LocalAccounts;
class NodeTls;

struct GrpcPortOptions {
  std::string address;
  // The kvd flag, without dashes, that identifies the port in errors and metrics.
  std::string option;
  size_t connections_max = 0;
  // Outlives the port. Null: plaintext.
  NodeTls* tls = nullptr;
  // Outlives the port. Null admits every account. With `needs_certificate`, the plaintext
  // connections of other accounts are closed. Otherwise the server must ask IsOtherAccount.
  const LocalAccounts* accounts = nullptr;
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
  // Returns true if the call of this ServerContext::peer() comes from an account that is not
  // admitted. It takes no lock until such an account has connected. Thread-safe.
  [[nodiscard]] bool IsOtherAccount(std::string_view peer) const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  using ExternalAcceptor = grpc::experimental::ExternalConnectionAcceptor;

  explicit GrpcPort(GrpcPortOptions options) : options_(std::move(options)) {}
  // Returns null if the connection is refused.
  ExternalAcceptor* AcceptorFor(int descriptor);
  // Returns false if the connection is refused.
  bool CheckAccount(int descriptor, bool is_plaintext) ABSL_LOCKS_EXCLUDED(mutex_);

  const GrpcPortOptions options_;
  std::shared_ptr<grpc::ServerCredentials> credentials_;
  std::unique_ptr<ExternalAcceptor> plaintext_;  // null if the mode forbids it
  std::unique_ptr<ExternalAcceptor> tls_;        // likewise
  std::atomic<uint64_t> other_accounts_{0};      // counts their connections
  mutable Mutex mutex_;
  // The addresses whose latest connection was admitted, since gRPC tells nothing else about a
  // call's connection. The range of ports limits them, and other accounts add none.
  absl::flat_hash_set<std::string> admitted_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<GrpcAcceptor> acceptor_;  // last, so that its thread ends first
};

// Returns the HolderName of the caller's certificate; empty if it presented none.
[[nodiscard]] std::string CertificateNameOf(const grpc::ServerContext& context);
// Whether the call came over TLS but without a node's certificate.
[[nodiscard]] bool IsTlsFromNonNode(const grpc::ServerContext& context);

}  // namespace quorate

#endif  // SERVER_RUNTIME_TLS_GRPC_PORT_H_
