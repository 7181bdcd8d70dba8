#include "common/address.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <cstdlib>

#include "fmt/format.h"

namespace quorate {
namespace {

constexpr std::string_view kAddressSpaces = " \t\r\n";

bool IsPort(std::string_view text) {
  uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() && port != 0;
}

bool IsOfHost(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
         std::string_view("-._*%:").find(c) != std::string_view::npos;
}

// Returns an empty string if the address is valid.
std::string FaultOfAddress(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (IsPort(text.substr(text.starts_with(':') ? 1 : 0))) {
    return fmt::format("it has no host; write 127.0.0.1:{}", text.substr(colon + 1));
  }
  if (colon == std::string_view::npos || text.ends_with(']')) {
    return "it has no port; clients use 7400 and other nodes 7402, unless kvd's options say "
           "otherwise";
  }
  std::string_view host = text.substr(0, colon);
  const std::string_view port = text.substr(colon + 1);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.contains(':')) {
    return "put an IPv6 address in brackets, as in [::1]:7400";
  }
  if (!IsPort(port)) {
    return "its port is not a number from 1 to 65535";
  }
  if (host.empty() || !std::all_of(host.begin(), host.end(), IsOfHost)) {
    return "its host contains invalid characters";
  }
  return "";
}

}  // namespace

HostAndPort HostAndPortOf(const std::string& address) {
  const size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[') {
    host = host.substr(1, host.size() - 2);
  }
  return {.host = host, .port = colon == std::string::npos ? "" : address.substr(colon + 1)};
}

bool IsNumericHost(const std::string& host) {
  in6_addr unused{};
  return inet_pton(AF_INET, host.c_str(), &unused) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &unused) == 1;
}

bool IsLoopback(const std::string& address) {
  const std::string host = HostAndPortOf(address).host;
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos);
}

absl::StatusOr<ParsedAddress> ParseAddress(std::string_view text) {
  std::string_view rest = text;
  rest.remove_prefix(std::min(rest.find_first_not_of(kAddressSpaces), rest.size()));
  rest = rest.substr(0, rest.find_last_not_of(kAddressSpaces) + 1);
  ParsedAddress typed;
  std::string fault;
  if (const size_t mark = rest.find("://"); mark != std::string_view::npos) {
    const std::string_view scheme = rest.substr(0, mark);
    typed.wants_tls = scheme == "https" || scheme == "grpcs";
    if (!typed.wants_tls && scheme != "http" && scheme != "grpc" && scheme != "tcp") {
      fault = fmt::format("leave out {}://", scheme);
    }
    rest.remove_prefix(mark + 3);
  }
  rest.remove_suffix(rest.ends_with('/') ? 1 : 0);
  if (fault.empty()) {
    fault = FaultOfAddress(rest);
  }
  if (!fault.empty()) {
    return absl::InvalidArgumentError(fmt::format("'{}' is not HOST:PORT: {}", text, fault));
  }
  typed.address = rest;
  return typed;
}

std::vector<std::string> SplitList(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(",; \t\r\n"), text.size());
    if (end > 0) {
      parts.emplace_back(text.substr(0, end));
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

std::string AddressOfOtherEnd(int descriptor) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof(storage);
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (getpeername(descriptor, address, &size) != 0 ||
      getnameinfo(address, size, host, sizeof(host), port, sizeof(port),
                  NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return "";
  }
  return fmt::format("{}:{}", static_cast<const char*>(host), static_cast<const char*>(port));
}

std::string ProxyVariable() {
  for (const char* name : {"grpc_proxy", "https_proxy", "http_proxy"}) {
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') {
      return name;
    }
  }
  return "";
}

}  // namespace quorate
