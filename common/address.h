// Addresses as people type them, and "host:port" in its parts.
#ifndef COMMON_ADDRESS_H_
#define COMMON_ADDRESS_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate {

// As the resolver takes them.
struct HostAndPort {
  std::string host;
  std::string port;  // empty: the address has none
};

// "[::1]:7400" → "::1" and "7400".
[[nodiscard]] HostAndPort HostAndPortOf(const std::string& address);
// Whether `host`, without port or brackets, is an IPv4 or IPv6 address rather than a name.
[[nodiscard]] bool IsNumericHost(const std::string& host);

// Of this machine, by its text alone.
[[nodiscard]] bool IsLoopback(const std::string& address);

struct TypedAddress {
  std::string address;     // host:port
  bool wants_tls = false;  // it was typed as https://…
};

// HOST:PORT, perhaps within spaces, behind http:// or the like, and before a slash.
// INVALID_ARGUMENT names the text, what is wrong with it, and what to write.
absl::StatusOr<TypedAddress> ParseAddress(std::string_view text);
// The parts of a list: between commas, semicolons or white space.
[[nodiscard]] std::vector<std::string> SplitList(std::string_view text);

// The variable of the environment that may send gRPC through a proxy; empty: none is set.
[[nodiscard]] std::string ProxyVariable();

}  // namespace quorate

#endif  // COMMON_ADDRESS_H_
