#ifndef SERVER_FRONT_HTTP_HTTP_DATA_SERVER_H_
#define SERVER_FRONT_HTTP_HTTP_DATA_SERVER_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/entry/admission.h"
#include "server/entry/request_metrics.h"
#include "server/entry/services.h"
#include "server/front/http/http_connections.h"

namespace quorate {

// Serves keys, scans and watches over HTTP (docs/using/http.md). A thread translates a request,
// calls the service, and waits for the reply or a disconnect. Scans may use a quarter of the
// threads, and watches half.
//
// main() owns it, and shuts it down in the same order as GrpcServer.
class HttpDataServer {
 public:
  // Listens on host:port; port 0 takes a free one. Connections wait until Start. Fails with the
  // address in the message when it is taken. `clock` and `tls` outlive the server.
  static absl::StatusOr<std::unique_ptr<HttpDataServer>> Listen(const std::string& address,
                                                                const HttpConnectionLimits& limits,
                                                                const Clock* clock,
                                                                NodeTls* tls = nullptr);
  virtual ~HttpDataServer() = default;

  [[nodiscard]] virtual int port() const = 0;
  // Call it once, with the gRPC port's admission control and metrics. The arguments must outlive
  // the server. If `watches` is null, watches get status 501.
  virtual void Start(KeyValueService* service, WatchService* watches, Admission* admission,
                     RequestMetrics* metrics) = 0;
  // As GrpcServer::EndWatches.
  virtual void EndWatches() = 0;
  // Rejects new requests, aborts scans and watches, and waits up to `grace` for other requests. The
  // rest are told that the node is stopping.
  virtual void Drain(Duration grace) = 0;
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_DATA_SERVER_H_
