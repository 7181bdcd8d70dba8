#include "server/front/peer_name.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

namespace quorate {

std::string PeerName(const char* protocol, int descriptor) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof(storage);
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (getpeername(descriptor, address, &size) != 0 ||
      getnameinfo(address, size, host, sizeof(host), port, sizeof(port),
                  NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return protocol;
  }
  return fmt::format("{}:{}:{}", protocol, static_cast<const char*>(host),
                     static_cast<const char*>(port));
}

}  // namespace quorate
