// Bounds and timing of the transport between nodes.
#ifndef SERVER_RUNTIME_PEER_TRANSPORT_OPTIONS_H_
#define SERVER_RUNTIME_PEER_TRANSPORT_OPTIONS_H_

#include <cstddef>
#include <memory>
#include <string>

#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

class GrpcCompletionLoop;
class NodeTls;

struct GrpcPeerTransportOptions {
  // host:port; port 0 takes a free one.
  std::string listen = "127.0.0.1:7402";
  // Waiting for one peer beyond this: dropped, newest first.
  size_t queue_bytes_max = size_t{64} << 20;
  // Addresses sent to at a time; a node answers whoever asks it. What is for more is dropped.
  size_t streams_max = 4096;
  // Connections of others at a time; more are closed at once.
  size_t connections_max = 4096;
  // Envelopes that gathered go out together in frames of about this size.
  size_t frame_bytes = size_t{4} << 20;
  // Largest frame taken. An envelope that does not fit into one is dropped.
  size_t receive_bytes_max = size_t{64} << 20;
  // After an attempt to connect failed, what is sent within this time is dropped at once. gRPC's
  // own back-off grows to a second on top of it.
  Duration retry_delay = std::chrono::milliseconds(100);
  // Streams that carried nothing for this long are closed.
  Duration idle_max = std::chrono::minutes(3);
  // How often such streams are looked for.
  Duration sweep_interval = std::chrono::seconds(30);
  // What carries all of it, beside others; outlives the transport. Null: a loop of its own.
  GrpcCompletionLoop* loop = nullptr;
  // Outlives the transport. Null: plaintext. Over TLS both ends have to be nodes.
  NodeTls* tls = nullptr;
  // Where its figures are told.
  std::shared_ptr<MetricsRegistry> metrics = std::make_shared<MetricsRegistry>();
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_PEER_TRANSPORT_OPTIONS_H_
