// PeerNetwork over gRPC: one client stream of internal.v1.Peer.Deliver for each connection.
#ifndef SERVER_RUNTIME_PEER_TRANSPORT_GRPC_H_
#define SERVER_RUNTIME_PEER_TRANSPORT_GRPC_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/runtime/peer_transport_options.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct PeerTransportStats {
  uint64_t envelopes_sent = 0;
  uint64_t envelopes_received = 0;
  uint64_t envelopes_dropped = 0;  // queue full, not connected or too large
  uint64_t frames_sent = 0;
  size_t streams = 0;  // outgoing
};

// Batches by back-pressure: envelopes sent while a frame is being written form the next frame. A
// dead link is noticed within about three seconds (HTTP/2 pings and TCP_USER_TIMEOUT), and a healed
// one within about two. If only the main or the bulk connection dies, noticing takes 70 s, because
// their pings wait behind data.
//
// Owned by main(), which destroys it after the node that uses it. One completion loop serves both
// directions. Send may be called from any thread and from within the receiver.
class GrpcPeerTransport : public PeerNetwork {
 public:
  // Listens at once; what arrives before SetReceiver is dropped. Fails when the address cannot be
  // listened on, naming why and what may help. `clock` outlives the transport.
  static absl::StatusOr<std::unique_ptr<GrpcPeerTransport>> Start(
      const GrpcPeerTransportOptions& options, const Clock* clock);

  [[nodiscard]] virtual int port() const = 0;
  [[nodiscard]] virtual PeerTransportStats stats() const = 0;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_PEER_TRANSPORT_GRPC_H_
