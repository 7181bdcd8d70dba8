#include "client/src/calls/feature_gate.h"

#include <algorithm>

#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

constexpr uint64_t kLevelThatExpires = 12;
constexpr uint64_t kLevelThatWatches = 13;
constexpr uint64_t kLevelThatReverses = 15;
constexpr uint64_t kLevelThatTransacts = 18;
constexpr uint64_t kMarkOfLevels = uint64_t{1} << 63;

bool IsNovel(const kv::v1::Condition& condition) {
  return condition.has_if_present() || condition.has_if_value();
}

bool IsNovelStep(const kv::v1::BatchOperation& operation) {
  return operation.has_touch() || operation.has_check() || operation.put().ttl_ms() > 0 ||
         operation.increment().ttl_ms() > 0 || IsNovel(operation.put().condition()) ||
         IsNovel(operation.delete_().condition());
}

RequiredFeature MarkIf(bool is_novel, kv::v1::RequestHeader* header) {
  if (!is_novel) {
    return RequiredFeature::kNone;
  }
  header->set_fence(kMarkOfLevels + kLevelThatExpires);
  return RequiredFeature::kMarked;
}

RequiredFeature RequiredFeatureOf(const kv::v1::KeyspacePolicy& policy) {
  if (policy.has_changes_ms()) {
    return RequiredFeature::kChangesKnob;
  }
  return policy.has_ttl_ms() ? RequiredFeature::kTtlKnob : RequiredFeature::kNone;
}

bool RefusesFeature(RequiredFeature feature, const absl::Status& error) {
  const auto detail = DetailOf(error);
  if (!detail) {
    // gRPC's own answer to a call that the node does not have: nothing of the node has seen it.
    return (feature == RequiredFeature::kTouchCall || feature == RequiredFeature::kTransactCall) &&
           absl::IsUnimplemented(error);
  }
  if (detail->outcome() != kv::v1::OUTCOME_NOT_DONE) {
    return false;
  }
  if (detail->reason() == kv::v1::REASON_INVALID_FIELD) {  // of a pipeline, about the kind
    return feature == RequiredFeature::kTouchCall && detail->field() == "operations.request";
  }
  const bool is_knob =
      feature == RequiredFeature::kTtlKnob || feature == RequiredFeature::kChangesKnob;
  return detail->reason() == kv::v1::REASON_NOT_AVAILABLE_YET &&
         detail->field() == (is_knob ? "policy" : "header.fence");
}

}  // namespace

RequiredFeature MarkRequiredFeature(kv::v1::PutRequest* request) {
  return MarkIf(request->ttl_ms() > 0 || IsNovel(request->condition()), request->mutable_header());
}

RequiredFeature MarkRequiredFeature(kv::v1::DeleteRequest* request) {
  return MarkIf(IsNovel(request->condition()), request->mutable_header());
}

RequiredFeature MarkRequiredFeature(kv::v1::IncrementRequest* request) {
  return MarkIf(request->ttl_ms() > 0, request->mutable_header());
}

RequiredFeature MarkRequiredFeature(kv::v1::TouchRequest* request) {
  MarkIf(true, request->mutable_header());
  return RequiredFeature::kTouchCall;
}

RequiredFeature MarkRequiredFeature(kv::v1::BatchRequest* request) {
  const auto& operations = request->operations();
  return MarkIf(std::any_of(operations.begin(), operations.end(), IsNovelStep),
                request->mutable_header());
}

RequiredFeature MarkRequiredFeature(kv::v1::ScanRequest* request) {
  if (!request->reverse()) {
    return RequiredFeature::kNone;
  }
  request->mutable_header()->set_fence(kMarkOfLevels + kLevelThatReverses);
  return RequiredFeature::kReverse;
}

RequiredFeature MarkRequiredFeature(kv::v1::CreateKeyspaceRequest* request) {
  return RequiredFeatureOf(request->policy());
}

RequiredFeature MarkRequiredFeature(kv::v1::AlterKeyspaceRequest* request) {
  return RequiredFeatureOf(request->policy());
}

absl::Status WithUpgradeAdvice(RequiredFeature feature, const absl::Status& error) {
  if (feature == RequiredFeature::kNone || !RefusesFeature(feature, error)) {
    return error;
  }
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_NOT_AVAILABLE_YET);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_field("header.fence");
  const char* what = "a request with a ttl, a touch, a check, if_present or if_value";
  uint64_t level = kLevelThatExpires;
  if (feature == RequiredFeature::kTouchCall) {
    what = "a touch";
  } else if (feature == RequiredFeature::kTtlKnob) {
    detail.set_field("policy.ttl_ms");
    what = "a keyspace's ttl";
  } else if (feature == RequiredFeature::kChangesKnob) {
    detail.set_field("policy.changes_ms");
    what = "keeping a keyspace's changes";
    level = kLevelThatWatches;
  } else if (feature == RequiredFeature::kReverse) {
    what = "a scan in reverse";
    level = kLevelThatReverses;
  } else if (feature == RequiredFeature::kTransactCall) {
    what = "a transaction";
    level = kLevelThatTransacts;
  }
  return MakeError(detail, fmt::format("{} needs feature level {}, which not all nodes have yet: "
                                       "upgrade the nodes",
                                       what, level));
}

}  // namespace quorate::client
