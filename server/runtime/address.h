// "host:port" in its parts.
#ifndef SERVER_RUNTIME_ADDRESS_H_
#define SERVER_RUNTIME_ADDRESS_H_

#include <string>

namespace quorate {

// As the resolver takes them.
struct HostAndPort {
  std::string host;
  std::string port;  // empty: the address has none
};

// "[::1]:7400" → "::1" and "7400".
inline HostAndPort HostAndPortOf(const std::string& address) {
  const size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[') {
    host = host.substr(1, host.size() - 2);
  }
  return {.host = host, .port = colon == std::string::npos ? "" : address.substr(colon + 1)};
}

}  // namespace quorate

#endif  // SERVER_RUNTIME_ADDRESS_H_
