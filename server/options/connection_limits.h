// How many connections a node can afford.
#ifndef SERVER_OPTIONS_CONNECTION_LIMITS_H_
#define SERVER_OPTIONS_CONNECTION_LIMITS_H_

#include <algorithm>
#include <cstddef>

namespace quorate {

struct ConnectionResources {
  size_t open_files = 0;
  size_t memory_bytes = 0;  // 0: no limit
  bool has_tls = false;
};

// The limits on concurrent inbound connections.
struct ConnectionLimits {
  size_t clients = 0;
  size_t peers = 0;
  size_t redis = 0;
};

// The memory that an unauthenticated handshake can pin outside gRPC's quota: OpenSSL allocates a
// buffer for a 128 KiB message as soon as its length is announced.
inline constexpr size_t kTlsConnectionBytes = size_t{256} << 10;

// Reserves file descriptors for the store, which fails permanently if it cannot open a file. TLS
// connections get a quarter of the memory.
inline ConnectionLimits ConnectionLimitsFor(size_t clients_wanted,
                                            const ConnectionResources& resources) {
  constexpr size_t kPeersMax = 4096;
  constexpr size_t kLeast = 32;
  const size_t files = resources.open_files;
  const size_t kept = std::max(files / 4, std::min<size_t>(files / 2, 512));
  ConnectionLimits bounds{.clients = std::min(clients_wanted, files - kept),
                          .peers = std::min(kept / 4, kPeersMax)};
  if (resources.has_tls && resources.memory_bytes != 0) {
    const size_t all = resources.memory_bytes / 4 / kTlsConnectionBytes;
    bounds.peers = std::min(bounds.peers, std::max(all / 8, kLeast));
    bounds.clients = std::min(bounds.clients, std::max(all - all / 8, kLeast));
  }
  return bounds;
}

// The Redis port wants as many again. If that is too many, it gets two thirds, since its clients
// open a connection for each thread.
inline ConnectionLimits ConnectionLimitsWithRedis(size_t clients_wanted,
                                                  const ConnectionResources& resources) {
  ConnectionLimits bounds = ConnectionLimitsFor(2 * clients_wanted, resources);
  bounds.redis = std::min(clients_wanted, bounds.clients * 2 / 3);
  bounds.clients -= bounds.redis;
  return bounds;
}

}  // namespace quorate

#endif  // SERVER_OPTIONS_CONNECTION_LIMITS_H_
