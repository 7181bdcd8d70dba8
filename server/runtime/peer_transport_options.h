// Limits and timing of the transport between nodes.
#ifndef SERVER_RUNTIME_PEER_TRANSPORT_OPTIONS_H_
#define SERVER_RUNTIME_PEER_TRANSPORT_OPTIONS_H_

#include <cstddef>
#include <memory>
#include <string>

#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

class GrpcCompletionLoop;
class LocalAccounts;
class NodeTls;

struct GrpcPeerTransportOptions {
  // host:port; port 0 takes a free one.
  std::string listen = "127.0.0.1:7402";
  // The limit of one peer's send queue. Beyond it, new envelopes are dropped.
  size_t queue_bytes_max = size_t{64} << 20;
  // The limit of destinations, as a node replies to any sender. Envelopes for more are dropped.
  size_t streams_max = 4096;
  // The limit of incoming connections. Further ones are closed at once.
  size_t connections_max = 4096;
  // Queued envelopes are packed into frames of about this size.
  size_t frame_bytes = size_t{4} << 20;
  // The largest frame accepted. An envelope that does not fit into one is dropped.
  size_t receive_bytes_max = size_t{64} << 20;
  // After a failed connection attempt, envelopes are dropped for this long. gRPC adds its own
  // backoff of up to a second.
  Duration retry_delay = std::chrono::milliseconds(100);
  // Streams that carried nothing for this long are closed.
  Duration idle_max = std::chrono::minutes(3);
  // How often to check for idle streams.
  Duration sweep_interval = std::chrono::seconds(30);
  // A shared loop that outlives the transport. If null, the transport creates its own.
  GrpcCompletionLoop* loop = nullptr;
  // Outlives the transport. Null means plaintext. With TLS, both ends need node certificates.
  NodeTls* tls = nullptr;
  // Outlives the transport. Only these may connect in plaintext. Null admits every account.
  const LocalAccounts* accounts = nullptr;
  std::shared_ptr<MetricsRegistry> metrics = std::make_shared<MetricsRegistry>();
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_PEER_TRANSPORT_OPTIONS_H_
