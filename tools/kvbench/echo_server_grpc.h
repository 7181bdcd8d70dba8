#ifndef TOOLS_KVBENCH_ECHO_SERVER_GRPC_H_
#define TOOLS_KVBENCH_ECHO_SERVER_GRPC_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace quorate::kvbench {

// The server for `--target echo`. It echoes each request, using gRPC as kvd does: a completion
// queue, separate memory for each call, and one polling thread. It serves until destroyed.
class EchoServer {
 public:
  // "127.0.0.1:0" takes a free port.
  static absl::StatusOr<std::unique_ptr<EchoServer>> Start(const std::string& listen);
  EchoServer() = default;
  virtual ~EchoServer() = default;
  EchoServer(const EchoServer&) = delete;
  EchoServer& operator=(const EchoServer&) = delete;
  [[nodiscard]] virtual int port() const = 0;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_ECHO_SERVER_GRPC_H_
