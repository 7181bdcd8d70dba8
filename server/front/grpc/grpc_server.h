// The client port: kv.v1.KeyValue and kv.v1.Admin over gRPC, with health and reflection.
#ifndef SERVER_FRONT_GRPC_GRPC_SERVER_H_
#define SERVER_FRONT_GRPC_GRPC_SERVER_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/api_limits.h"
#include "server/entry/admin_interface.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"
#include "server/front/front.h"

namespace quorate {

class GrpcCompletionLoop;
class LocalAccounts;
class NodeTls;

inline constexpr Duration kCrowdedReaderTimeout = std::chrono::seconds(2);

struct GrpcServerOptions {
  // host:port; port 0 takes a free one.
  std::string listen = "127.0.0.1:7400";
  // Threads that wait for network events and run the handlers. More than one costs hand-offs and
  // pays only on machines with cores to spare.
  size_t polling_threads = 1;
  // If set, the server uses this shared loop instead of its own threads. It outlives the server.
  GrpcCompletionLoop* loop = nullptr;
  // Must outlive the server. Null means plaintext.
  NodeTls* tls = nullptr;
  // Outlives the server. Other accounts need a credential. Null admits every account.
  const LocalAccounts* accounts = nullptr;
  // Checks a caller's identity before its request is read. Otherwise a single call is cheaper, and
  // its identity is checked afterwards.
  bool authenticates_first = true;
  // The largest request. It fits a 16 MiB value and its key.
  size_t message_bytes_max = size_t{20} << 20;
  size_t answer_bytes_max = kGrpcAnswerBytesMax;
  // Connections open at a time; more are closed at once.
  size_t connections_max = 10'000;
  // Limits a connection's concurrent requests, including watches. The client queues the rest.
  size_t streams_per_connection_max = 1024;
  // gRPC's memory quota for all connections, or 0 for none. Above it, gRPC slows connections down
  // and then cancels requests that are still arriving.
  size_t network_bytes_max = size_t{512} << 20;
  // A request is cancelled if its response stays unread for this long, or for kCrowdedReaderTimeout
  // while Admission::IsCrowded.
  Duration slow_reader_timeout = std::chrono::seconds(30);
  // Pending accepts per KeyValue method. A burst of this size bypasses gRPC's own queue.
  size_t accepts_per_method = 32;
  // Must live until EndWatches or Drain returns. If it is null, Watch returns UNIMPLEMENTED.
  WatchService* watches = nullptr;
};

// Decodes requests, calls the services, and writes each reply from the thread that produces it.
// Every node has this front, so its timer also ticks the RequestEntry.
class GrpcServer : public Front {
 public:
  // Starts serving. `entry` and the services must outlive the server. If it cannot listen on the
  // address, the error gives the cause and a remedy.
  static absl::StatusOr<std::unique_ptr<GrpcServer>> Start(const GrpcServerOptions& options,
                                                           RequestEntry* entry,
                                                           KeyValueService* key_value,
                                                           AdminService* admin);

  // Requests being served or answered.
  [[nodiscard]] virtual size_t requests_inflight() const = 0;
  [[nodiscard]] virtual size_t connections() const = 0;
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_SERVER_H_
