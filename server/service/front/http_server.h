// The HTTP port: what supervisors, orchestrators and Prometheus ask.
#ifndef SERVER_SERVICE_FRONT_HTTP_SERVER_H_
#define SERVER_SERVICE_FRONT_HTTP_SERVER_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/cluster/node_readiness.h"
#include "server/runtime/runtime.h"

namespace internal::v1 {
class Caller;
}  // namespace internal::v1

namespace quorate {

class HttpConnections;
class NodeTls;

// What the pages tell; asked for at each request, on a thread of the server, which may wait for it.
struct HttpSources {
  std::function<NodeReadiness()> readiness;
  std::function<NodeReadiness()> health;
  // In Prometheus' text format.
  std::function<std::string()> metrics;
  // Whether that caller may have them. Empty: anybody may.
  std::function<absl::Status(std::shared_ptr<const internal::v1::Caller>)> judge{};
};

// GET /healthz  200 while the process runs; 503 and why when only a restart helps.
// GET /readyz   200 when the node serves; else 503 and a line for each cause, with its mend.
// GET /metrics  Prometheus text.
//
// The first two answer in plaintext too where TLS is required: supervisors have no certificates.
//
// An adapter of its own, off the data path, with two threads. Owned by main(); the destructor
// closes the port, and waits for the requests that are being answered.
class HttpServer {
 public:
  // Listens on host:port; port 0 takes a free one. Connections wait until Start. Fails with the
  // address in the message when it is taken. `clock` and `tls` outlive the server.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Listen(const std::string& address,
                                                            const Clock* clock,
                                                            NodeTls* tls = nullptr);
  ~HttpServer();

  // The port listened on.
  [[nodiscard]] int port() const;
  // Once.
  void Start(HttpSources sources);

 private:
  explicit HttpServer(std::unique_ptr<HttpConnections> connections);

  const std::unique_ptr<HttpConnections> connections_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_SERVER_H_
