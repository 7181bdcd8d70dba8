#ifndef SERVER_FRONT_RESP_SERVER_H_
#define SERVER_FRONT_RESP_SERVER_H_

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/local_accounts.h"
#include "server/front/front.h"
#include "server/front/resp/port.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate::resp {

struct ServerOptions {
  std::string listen;  // port 0 takes a free one
  size_t threads = 1;
  size_t connections_max = 10'000;
  Duration client_timeout = std::chrono::seconds(30);  // see Connection
  NodeTls* tls = nullptr;                              // it outlives the server
  const LocalAccounts* accounts = nullptr;             // likewise; null admits every account
};

// The Redis port (docs/using/redis.md). It deals its connections out to a few SocketLoops. Drain
// answers all commands that it has read before it closes their connections.
class Server : public Front {
 public:
  // Connections wait until Start. An error names the address.
  static absl::StatusOr<std::unique_ptr<Server>> Listen(const ServerOptions& options);

  // Call it once. It fills in `number` and `connections_max`.
  virtual void Start(PortOptions options) = 0;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SERVER_H_
