// The HTTP port for health checks and metrics.
#ifndef SERVER_FRONT_HTTP_HTTP_SERVER_H_
#define SERVER_FRONT_HTTP_HTTP_SERVER_H_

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

// Supplies the pages' content. These run for each request on a server thread, and may block.
struct HttpSources {
  std::function<NodeReadiness()> readiness;
  std::function<NodeReadiness()> health;
  // In Prometheus' text format.
  std::function<std::string()> metrics;
  // Checks that the caller may read the metrics. If it is unset, anybody may.
  std::function<absl::Status(std::shared_ptr<const internal::v1::Caller>)> authorize{};
};

// GET /healthz  200 while the process runs; 503 with the cause if it needs a restart.
// GET /readyz   200 if the node is serving; otherwise 503 with each cause and its remedy.
//               With ?local, lost contact with the cluster is no cause.
//               With ?rebuilt, the replicas of an earlier node at this address are one.
// GET /metrics  Prometheus text.
//
// The first two allow plaintext even if TLS is required, since supervisors have no certificates.
// On loopback, all three refuse a Host that a web page could have chosen (CheckHttpHost).
//
// The server has two threads of its own, off the data path. main() owns it. The destructor closes
// the port and waits for running requests.
class HttpServer {
 public:
  // Listens on host:port; port 0 takes a free one. Connections wait until Start. Fails with the
  // address in the message when it is taken. `clock` and `tls` outlive the server.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Listen(const std::string& address,
                                                            const Clock* clock,
                                                            NodeTls* tls = nullptr);
  ~HttpServer();

  [[nodiscard]] int port() const;
  // Call it once.
  void Start(HttpSources sources);

 private:
  HttpServer(std::unique_ptr<HttpConnections> connections, std::string address);

  const std::string address_;
  const std::unique_ptr<HttpConnections> connections_;
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_SERVER_H_
