// The HTTP port for data: keys, scans and watches for what has no gRPC (docs/using/http.md).
#ifndef SERVER_SERVICE_FRONT_HTTP_DATA_SERVER_H_
#define SERVER_SERVICE_FRONT_HTTP_DATA_SERVER_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/service/admission.h"
#include "server/service/front/http_connections.h"
#include "server/service/front/request_metrics.h"
#include "server/service/services.h"

namespace quorate {

// An adapter: a thread translates a request, hands it to the service, and waits for the reply or
// until its client is gone. Scans get a quarter of the threads at most, and watches half.
//
// Owned by main(). Order at the end: Drain, then stop what serves (all replies are given then),
// then destroy the server, which waits for those replies.
class HttpDataServer {
 public:
  // Listens on host:port; port 0 takes a free one. Connections wait until Start. Fails with the
  // address in the message when it is taken. `clock` and `tls` outlive the server.
  static absl::StatusOr<std::unique_ptr<HttpDataServer>> Listen(const std::string& address,
                                                                const HttpConnectionLimits& limits,
                                                                const Clock* clock,
                                                                NodeTls* tls = nullptr);
  virtual ~HttpDataServer() = default;

  // The port listened on.
  [[nodiscard]] virtual int port() const = 0;
  // Once. The bounds and figures are the client port's; all outlive the server. Without
  // `watches` a watch is answered with 501.
  virtual void Start(KeyValueService* service, WatchService* watches, Admission* admission,
                     RequestMetrics* metrics) = 0;
  // As GrpcServer::EndWatches.
  virtual void EndWatches() = 0;
  // Takes no new requests, breaks scans and watches off, and waits until the others have ended, at
  // most `grace`; the rest are told that the node is stopping.
  virtual void Drain(Duration grace) = 0;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_DATA_SERVER_H_
