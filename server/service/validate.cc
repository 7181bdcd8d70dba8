#include "server/service/validate.h"

#include <algorithm>
#include <string>

#include "common/api_limits.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

constexpr uint32_t kPageBytesMax = 4u << 20;

absl::Status CheckHeader(const kv::v1::RequestHeader& header) {
  RETURN_IF_ERROR(CheckKeyspaceName("header.keyspace", header.keyspace()));
  if (header.timeout_ms() > kTimeoutMsMax) {
    return InvalidField("header.timeout_ms", fmt::format("must be at most {}, not {}",
                                                         kTimeoutMsMax, header.timeout_ms()));
  }
  if (header.trace().trace_id().size() > kTraceIdBytesMax) {
    return InvalidField("header.trace.trace_id",
                        fmt::format("must be at most {} bytes, not {}", kTraceIdBytesMax,
                                    header.trace().trace_id().size()));
  }
  if (header.fence() != 0 && header.fence() < kLevelMark) {
    return NotAvailableYet("header.fence", "a fencing token");
  }
  for (const kv::v1::SessionTokenEntry& entry : header.session_token().entries()) {
    if (entry.version().size() != kVersionBytes) {
      return InvalidField(
          "header.session_token.entries.version",
          fmt::format("must be {} bytes, not {}", kVersionBytes, entry.version().size()));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckOutOfSession(const kv::v1::RequestHeader& header, std::string_view what) {
  return header.session_token().entries().empty()
             ? absl::OkStatus()
             : InvalidField("header.session_token",
                            fmt::format("{} do not support sessions, because the next token would "
                                        "not cover them: leave it out",
                                        what));
}

// Of a scan or a watch.
template <class Request>
absl::Status CheckRange(const Request& request) {
  if (!request.prefix().empty() && !(request.begin().empty() && request.end().empty())) {
    return InvalidField("prefix", "cannot be combined with begin or end");
  }
  for (const auto& [field, bytes] :
       {std::pair("prefix", &request.prefix()), std::pair("begin", &request.begin()),
        std::pair("end", &request.end()), std::pair("routing_key", &request.routing_key())}) {
    if (bytes->size() > kKeyBytesMax) {
      return InvalidField(
          field, fmt::format("must be at most {} bytes, not {}", kKeyBytesMax, bytes->size()));
    }
  }
  if (!request.end().empty() && request.end() < request.begin()) {
    return InvalidField("end", "must not be before begin");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckReadHeader(const kv::v1::RequestHeader& header) {
  if (!kv::v1::ReadMode_IsValid(header.read_mode())) {
    return InvalidField("header.read_mode",
                        "unknown value; use linearizable, bounded, session or any");
  }
  if (header.staleness_bound_ms() != 0) {
    if (header.read_mode() != kv::v1::READ_MODE_BOUNDED &&
        header.read_mode() != kv::v1::READ_MODE_UNSPECIFIED) {
      return InvalidField("header.staleness_bound_ms", "is for read_mode = bounded");
    }
    if (header.staleness_bound_ms() > kStalenessBoundMsMax) {
      return InvalidField("header.staleness_bound_ms",
                          fmt::format("must be at most {} (an hour), not {}", kStalenessBoundMsMax,
                                      header.staleness_bound_ms()));
    }
  }
  return CheckHeader(header);
}

absl::Status CheckLinearizable(const kv::v1::RequestHeader& header, std::string_view what) {
  if (header.read_mode() != kv::v1::READ_MODE_UNSPECIFIED &&
      header.read_mode() != kv::v1::READ_MODE_LINEARIZABLE) {
    return InvalidField("header.read_mode",
                        fmt::format("{} are always linearizable: leave it out", what));
  }
  if (header.staleness_bound_ms() != 0) {
    return InvalidField("header.staleness_bound_ms",
                        fmt::format("{} are always linearizable: leave it out", what));
  }
  return CheckOutOfSession(header, what);
}

absl::Status CheckWriteHeader(const kv::v1::RequestHeader& header) {
  if (header.has_request_id()) {
    const kv::v1::RequestId& id = header.request_id();
    if (id.client_id().size() != kClientIdBytes) {
      return InvalidField(
          "header.request_id.client_id",
          fmt::format("must be {} bytes, not {}", kClientIdBytes, id.client_id().size()));
    }
    if (id.sequence() == 0) {
      return InvalidField("header.request_id.sequence", "must be at least 1");
    }
  }
  return CheckHeader(header);
}

absl::Status CheckKey(std::string_view key) {
  if (key.empty() || key.size() > kKeyBytesMax) {
    return InvalidField("key",
                        fmt::format("must be 1..{} bytes, not {}", kKeyBytesMax, key.size()));
  }
  return absl::OkStatus();
}

uint32_t ValueBytesMaxOf(const kv::v1::KeyspacePolicy& policy) {
  const uint32_t bound = std::min(policy.value_bytes_max(), kValueBytesMax);
  if (!IsCache(policy)) {
    return bound;
  }
  const uint64_t share = std::max<uint64_t>(policy.budget_bytes() / policy.partitions(), 1);
  return static_cast<uint32_t>(
      std::min<uint64_t>(bound, share - (share / 10)));  // the rest: its key
}

absl::Status CheckValue(std::string_view value, const kv::v1::KeyspacePolicy& policy) {
  const uint32_t bound = ValueBytesMaxOf(policy);
  if (value.size() <= bound) {
    return absl::OkStatus();
  }
  return InvalidField(
      "value",
      fmt::format("must be at most {} bytes in this keyspace, not {}{}", bound, value.size(),
                  IsCache(policy) && bound < policy.value_bytes_max()
                      ? ", to fit its partition's share of the cache; raise --budget"
                      : ""));
}

absl::Status CheckCondition(const kv::v1::Condition& condition) {
  switch (condition.test_case()) {
    case kv::v1::Condition::kIfAbsent:
      return condition.if_absent() ? absl::OkStatus()
                                   : InvalidField("condition.if_absent", "must be true when set");
    case kv::v1::Condition::kIfPresent:
      return condition.if_present() ? absl::OkStatus()
                                    : InvalidField("condition.if_present", "must be true when set");
    case kv::v1::Condition::kIfValue:
      return condition.if_value().size() <= kValueBytesMax
                 ? absl::OkStatus()
                 : InvalidField("condition.if_value",
                                fmt::format("must be at most {} bytes, not {}", kValueBytesMax,
                                            condition.if_value().size()));
    case kv::v1::Condition::kIfVersion:
      return condition.if_version().size() == kVersionBytes
                 ? absl::OkStatus()
                 : InvalidField("condition.if_version",
                                fmt::format("must be {} bytes, not {}", kVersionBytes,
                                            condition.if_version().size()));
    case kv::v1::Condition::TEST_NOT_SET:
      break;
  }
  return absl::OkStatus();
}

absl::Status CheckDeleteCondition(const kv::v1::Condition& condition) {
  return condition.has_if_absent()
             ? InvalidField("condition.if_absent", "has no meaning for a delete or a touch")
             : CheckCondition(condition);
}

absl::Status CheckTouchTtl(bool given, const kv::v1::KeyspacePolicy& policy) {
  return given || policy.ttl_ms() != 0
             ? absl::OkStatus()
             : InvalidField("ttl_ms", "is required, because the keyspace has no default ttl");
}

absl::Status CheckScan(const kv::v1::ScanRequest& request) {
  RETURN_IF_ERROR(CheckReadHeader(request.header()));
  if (request.header().read_mode() == kv::v1::READ_MODE_SESSION) {
    return InvalidField("header.read_mode",
                        "session is only for gets; a scan is linearizable, bounded or any");
  }
  RETURN_IF_ERROR(CheckOutOfSession(request.header(), "scans"));
  RETURN_IF_ERROR(CheckRange(request));
  if (request.page_bytes() > kPageBytesMax) {
    return InvalidField("page_bytes", fmt::format("must be at most {}, not {}", kPageBytesMax,
                                                  request.page_bytes()));
  }
  return absl::OkStatus();
}

absl::Status CheckWatch(const kv::v1::WatchRequest& request) {
  if (request.header().timeout_ms() != 0) {
    return InvalidField("header.timeout_ms", "a watch lasts until it is cancelled: leave it out");
  }
  if (!request.key().empty() && !(request.prefix().empty() && request.begin().empty() &&
                                  request.end().empty() && request.routing_key().empty())) {
    return InvalidField("key", "cannot be combined with prefix, begin, end or routing_key");
  }
  absl::Status status = CheckHeader(request.header());
  status.Update(CheckLinearizable(request.header(), "watches"));
  status.Update(request.key().empty() ? CheckRange(request) : CheckKey(request.key()));
  return status;
}

MonotonicTime DeadlineOf(const CallContext& context, uint32_t timeout_ms, MonotonicTime now) {
  const bool unset =
      context.deadline == MonotonicTime() || context.deadline == MonotonicTime::max();
  if (timeout_ms == 0) {
    return unset ? now + kTimeoutDefault : context.deadline;
  }
  const MonotonicTime by_header = now + std::chrono::milliseconds(timeout_ms);
  return unset ? by_header : std::min(by_header, context.deadline);
}

}  // namespace quorate
