#include "server/front/http/http_ready_check.h"

#include <fmt/format.h>
#include <httplib.h>

#include <cstdlib>

#include "common/address.h"

namespace quorate {
namespace {

constexpr time_t kConnectTimeoutSeconds = 2;
// /readyz waits for no event loop, so only a machine starved of CPU takes this long.
constexpr time_t kReadTimeoutSeconds = 4;

std::string ReachableHost(const std::string& host) {
  if (host == "0.0.0.0" || host == "*") {
    return "127.0.0.1";
  }
  return host == "::" ? "::1" : host;
}

}  // namespace

absl::Status CheckReadyOverHttp(const std::string& address) {
  const auto [host, port] = HostAndPortOf(address);
  httplib::Client client(ReachableHost(host), std::atoi(port.c_str()));
  client.set_connection_timeout(kConnectTimeoutSeconds);
  client.set_read_timeout(kReadTimeoutSeconds);
  const auto answer = client.Get("/readyz");
  if (!answer) {
    return absl::UnavailableError(
        fmt::format("no answer at {} ({}): is the node running, and was it given the same --http?",
                    address, httplib::to_string(answer.error())));
  }
  if (answer->status == 200) {
    return absl::OkStatus();
  }
  std::string reason = answer->body;
  while (!reason.empty() && reason.back() == '\n') {
    reason.pop_back();
  }
  return absl::FailedPreconditionError(reason);
}

}  // namespace quorate
