#ifndef SERVER_FRONT_PEER_NAME_H_
#define SERVER_FRONT_PEER_NAME_H_

#include <string>

namespace quorate {

// Names a socket's client for the logs, as "protocol:host:port".
[[nodiscard]] std::string PeerName(const char* protocol, int descriptor);

}  // namespace quorate

#endif  // SERVER_FRONT_PEER_NAME_H_
