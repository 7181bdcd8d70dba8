// Parses and classifies "host:port" addresses.
#ifndef COMMON_ADDRESS_H_
#define COMMON_ADDRESS_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate {

// An address in the form that getaddrinfo takes.
struct HostAndPort {
  std::string host;
  std::string port;  // empty: the address has none
};

// "[::1]:7400" → "::1" and "7400".
[[nodiscard]] HostAndPort HostAndPortOf(const std::string& address);
// Whether `host`, without port or brackets, is an IPv4 or IPv6 address rather than a name.
[[nodiscard]] bool IsNumericHost(const std::string& host);

// Whether the address is "localhost" or a loopback address. Does not resolve names.
[[nodiscard]] bool IsLoopback(const std::string& address);

struct ParsedAddress {
  std::string address;     // host:port
  bool wants_tls = false;  // the scheme was https or grpcs
};

// Parses HOST:PORT, allowing surrounding spaces, a scheme such as http://, and a trailing slash.
// INVALID_ARGUMENT quotes the text, and says what is wrong and what to write.
absl::StatusOr<ParsedAddress> ParseAddress(std::string_view text);
// Splits at commas, semicolons and white space.
[[nodiscard]] std::vector<std::string> SplitList(std::string_view text);

// Returns "127.0.0.1:5000" or "::1:5000" for a connected socket, or nothing if it was reset.
[[nodiscard]] std::string AddressOfOtherEnd(int descriptor);

// Returns the environment variable that may send gRPC through a proxy; empty if none is set.
[[nodiscard]] std::string ProxyVariable();

}  // namespace quorate

#endif  // COMMON_ADDRESS_H_
