// Requests that nodes of earlier versions must refuse, and what their refusals mean. Pure.
//
// Those nodes pass over fields that they do not know: they would store a lock without its ttl, and
// write whatever a key holds. But they refuse every RequestHeader.fence, which so serves as a mark.
#ifndef CLIENT_SRC_CALLS_FEATURE_GATE_H_
#define CLIENT_SRC_CALLS_FEATURE_GATE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"

namespace quorate::client {

// What of a request an earlier version lacks; each is refused in other words.
enum class RequiredFeature : uint8_t {
  kNone,
  kMarked,       // a ttl, a condition, or a kind of operation in a batch
  kTouchCall,    // the call itself; marked too
  kTtlKnob,      // a setting of a policy, where nodes refuse what they do not know without a mark
  kChangesKnob,  // the same, of feature level 13
  kReverse,      // the order of a scan; marked with feature level 15
};

// Marks the request if it needs feature level 12 or more. A ttl of 0 does not: nothing expires
// below it.
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::PutRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::DeleteRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::IncrementRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::TouchRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::BatchRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::ScanRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::CreateKeyspaceRequest* request);
[[nodiscard]] RequiredFeature MarkNovelty(kv::v1::AlterKeyspaceRequest* request);
template <class Request>
[[nodiscard]] RequiredFeature MarkNovelty(Request* /*request*/) {
  return RequiredFeature::kNone;
}

// NOT_AVAILABLE_YET, not done, with the advice to upgrade, where `error` is the refusal of that
// novelty; else `error`.
[[nodiscard]] absl::Status WithUpgradeAdvice(RequiredFeature novelty, const absl::Status& error);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_FEATURE_GATE_H_
