// Pure functions that validate requests. Every error is "not done", and is either INVALID_FIELD
// with the field's path in the proto, or NOT_AVAILABLE_YET.
#ifndef SERVER_SERVICE_VALIDATE_H_
#define SERVER_SERVICE_VALIDATE_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "server/entry/services.h"
#include "server/runtime/runtime.h"

namespace quorate {

inline constexpr size_t kKeyBytesMax = 4096;
inline constexpr size_t kTraceIdBytesMax = 32;
inline constexpr uint32_t kTimeoutMsMax = 3'600'000;
// header.fence = kLevelMark + n: the request needs feature level n.
inline constexpr uint64_t kLevelMark = uint64_t{1} << 63;

[[nodiscard]] absl::Status CheckReadHeader(const kv::v1::RequestHeader& header);
// Rejects other read modes and sessions. `what` names the operation in the error, in the plural.
[[nodiscard]] absl::Status CheckLinearizable(const kv::v1::RequestHeader& header,
                                             std::string_view what);
[[nodiscard]] absl::Status CheckWriteHeader(const kv::v1::RequestHeader& header);
[[nodiscard]] absl::Status CheckKey(std::string_view key);
[[nodiscard]] absl::Status CheckValue(std::string_view value, const kv::v1::KeyspacePolicy& policy);
// In a cache, a value must also fit its partition's share, or it would evict all keys and itself.
[[nodiscard]] uint32_t ValueBytesMaxOf(const kv::v1::KeyspacePolicy& policy);
[[nodiscard]] absl::Status CheckCondition(const kv::v1::Condition& condition);
// This applies to touches too.
[[nodiscard]] absl::Status CheckDeleteCondition(const kv::v1::Condition& condition);
// A touch that names no ttl must not make a key last for ever.
[[nodiscard]] absl::Status CheckTouchTtl(bool given, const kv::v1::KeyspacePolicy& policy);
[[nodiscard]] absl::Status CheckScan(const kv::v1::ScanRequest& request);
[[nodiscard]] absl::Status CheckWatch(const kv::v1::WatchRequest& request);

// Returns the earlier of the caller's deadline and `timeout_ms` from now. A caller with neither (a
// deadline of zero or the largest time is none) gets kTimeoutDefault.
[[nodiscard]] MonotonicTime DeadlineOf(const CallContext& context, uint32_t timeout_ms,
                                       MonotonicTime now);

}  // namespace quorate

#endif  // SERVER_SERVICE_VALIDATE_H_
