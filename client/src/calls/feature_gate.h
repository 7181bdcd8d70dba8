// Pure functions that make older nodes refuse requests with newer features.
//
// Older nodes ignore unknown fields: they would store a lock without its ttl, or skip a condition.
// But they refuse any request with RequestHeader.fence, so that field serves as a marker.
#ifndef CLIENT_SRC_CALLS_FEATURE_GATE_H_
#define CLIENT_SRC_CALLS_FEATURE_GATE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"

namespace quorate::client {

// The feature of a request that older nodes lack. They refuse each with a different error.
enum class RequiredFeature : uint8_t {
  kNone,
  kMarked,        // a ttl, a condition, or a kind of operation in a batch
  kTouchCall,     // the call itself; marked too
  kTtlKnob,       // a policy's ttl; nodes refuse unknown settings without a marker
  kChangesKnob,   // a policy's `changes`, likewise; feature level 13
  kReverse,       // the order of a scan; marked with feature level 15
  kTransactCall,  // the call itself; feature level 18
};

// Marks the request if it needs feature level 12 or more. A ttl of 0 does not: nothing expires
// below it.
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::PutRequest* request);
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::DeleteRequest* request);
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::IncrementRequest* request);
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::TouchRequest* request);
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::BatchRequest* request);
[[nodiscard]] inline RequiredFeature MarkRequiredFeature(kv::v1::TransactRequest* /*request*/) {
  return RequiredFeature::kTransactCall;
}
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::ScanRequest* request);
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::CreateKeyspaceRequest* request);
[[nodiscard]] RequiredFeature MarkRequiredFeature(kv::v1::AlterKeyspaceRequest* request);
template <class Request>
[[nodiscard]] RequiredFeature MarkRequiredFeature(Request* /*request*/) {
  return RequiredFeature::kNone;
}

// If `error` is an older node's refusal of this feature, returns NOT_AVAILABLE_YET (not done) with
// advice to upgrade. Otherwise returns `error`.
[[nodiscard]] absl::Status WithUpgradeAdvice(RequiredFeature feature, const absl::Status& error);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_FEATURE_GATE_H_
