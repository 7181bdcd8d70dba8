#ifndef SERVER_FRONT_HTTP_HTTP_DATA_SERVER_H_
#define SERVER_FRONT_HTTP_HTTP_DATA_SERVER_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"
#include "server/front/front.h"
#include "server/front/http/http_connections.h"

namespace quorate {

// Serves keys, scans and watches over HTTP (docs/using/http.md). A thread translates a request,
// calls the service, and waits for the reply or a disconnect. Scans may use a quarter of the
// threads, and watches half. Drain aborts scans at once.
class HttpDataServer : public Front {
 public:
  // Listens on host:port; port 0 takes a free one. Connections wait until Start. Fails with the
  // address in the message when it is taken. The pointers outlive the server; see HttpPort.
  static absl::StatusOr<std::unique_ptr<HttpDataServer>> Listen(
      const std::string& address, const HttpConnectionLimits& limits, const Clock* clock,
      NodeTls* tls = nullptr, const LocalAccounts* accounts = nullptr);

  // Call it once. The arguments must outlive the server. Without `watches`, watches get status 501.
  virtual void Start(KeyValueService* service, WatchService* watches, RequestEntry* entry) = 0;
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_DATA_SERVER_H_
