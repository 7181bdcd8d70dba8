#include "server/front/grpc/grpc_call_context.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <chrono>

#include "proto/regions.h"
#include "server/front/credentials.h"
#include "server/runtime/tls/grpc_port.h"

namespace quorate {
namespace {

constexpr Duration kReplyMargin = std::chrono::milliseconds(20);

// Time left by the gRPC deadline, which gRPC converts to the wall clock of this machine; read at
// once, so that a jump of the wall clock in between is all but impossible.
std::optional<Duration> GrpcTimeLeft(const grpc::ServerContext& server_context) {
  using WallClock = std::chrono::system_clock;
  const WallClock::time_point deadline = server_context.deadline();
  const WallClock::time_point now = WallClock::now();
  // More than a year means no deadline, for which gRPC gives a time that overflows sums.
  if (deadline == WallClock::time_point::max() || deadline - now > std::chrono::hours(24 * 365)) {
    return std::nullopt;
  }
  const Duration left =
      std::max(std::chrono::duration_cast<Duration>(deadline - now), Duration::zero());
  return left - std::min(left / 10, kReplyMargin);
}

}  // namespace

std::optional<MonotonicTime> ExplicitDeadline(const grpc::ServerContext& server_context,
                                              const kv::v1::RequestHeader* header,
                                              MonotonicTime now) {
  std::optional<Duration> left = GrpcTimeLeft(server_context);
  if (header != nullptr && header->timeout_ms() != 0) {
    const Duration timeout = std::chrono::milliseconds(header->timeout_ms());
    left = left ? std::min(*left, timeout) : timeout;
  }
  if (!left) {
    return std::nullopt;
  }
  return now + *left;
}

std::shared_ptr<const internal::v1::Caller> CallerOf(const grpc::ServerContext& server_context,
                                                     const GrpcPort* port) {
  const auto property = [auth = server_context.auth_context()](const char* name) {
    const std::vector<grpc::string_ref> values = auth->FindPropertyValues(name);
    return values.size() == 1 ? std::string(values[0].begin(), values[0].end()) : "";
  };
  Credentials credentials{.address = server_context.peer(),
                          .has_tls = property(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME) ==
                                     GRPC_SSL_TRANSPORT_SECURITY_TYPE};
  credentials.is_other_account = port != nullptr && port->IsOtherAccount(credentials.address);
  if (credentials.has_tls) {
    credentials.certificate_name = CertificateNameOf(server_context);
  }
  const auto& metadata = server_context.client_metadata();
  if (const auto found = metadata.find("authorization"); found != metadata.end()) {
    credentials.authorization.emplace(found->second.data(), found->second.size());
  }
  if (const auto found = metadata.find(kRegionMetadata); found != metadata.end()) {
    credentials.region = std::string_view(found->second.data(), found->second.size());
  }
  return CallerOf(std::move(credentials));
}

void CancelUnread(grpc::ServerContext& server_context) {
  grpc_call_cancel_with_status(server_context.c_call(), GRPC_STATUS_RESOURCE_EXHAUSTED,
                               "the answer was not read for too long and was dropped; read faster, "
                               "or ask for less at a time",
                               nullptr);
}

}  // namespace quorate
