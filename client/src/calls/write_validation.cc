#include "client/src/calls/write_validation.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "common/api_limits.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// A public header cannot include the shared limits.
static_assert(kTtlMax.count() == kTtlMsMax);

constexpr std::pair<int64_t, std::string_view> kUnitsOfTtls[] = {
    {86'400'000, "d"}, {3'600'000, "h"}, {60'000, "min"}, {1000, "s"}};

// Returns an empty string if the condition is valid.
std::string WrongWithCondition(BatchOperation::Kind kind, const Condition& condition) {
  const std::pair<bool, std::string_view> tests[] = {
      {condition.if_absent, "if_absent"},
      {condition.if_version.has_value(), "if_version"},
      {condition.if_present, "if_present"},
      {condition.if_value.has_value(), "if_value"}};
  std::string_view named;
  for (const auto& [is_set, name] : tests) {
    if (is_set && !named.empty()) {
      return fmt::format("{} and {} exclude each other", named, name);
    }
    named = is_set ? name : named;
  }
  switch (kind) {
    case BatchOperation::Kind::kCheck:
      return named.empty() ? "is required for a check" : "";
    case BatchOperation::Kind::kTouch:
      return condition.if_absent ? "if_absent has no meaning for a touch" : "";
    case BatchOperation::Kind::kGet:
    case BatchOperation::Kind::kIncrement:
      return !named.empty()
                 ? "is not allowed on a get or an increment; add a check to an atomic batch instead"
                 : "";
    case BatchOperation::Kind::kPut:
    case BatchOperation::Kind::kDelete:
      break;
  }
  return "";
}

}  // namespace

absl::Status CheckOperationFields(const OperationFields& fields, const Condition& condition) {
  const auto field = [&fields](const char* name) {
    return fields.position ? fmt::format("operations[{}].{}", *fields.position, name)
                           : std::string(name);
  };
  if (fields.value_bytes > kValueBytesMax) {
    return InvalidField(field("value"), fmt::format("has {} bytes; no keyspace takes more than {}",
                                                    fields.value_bytes, kValueBytesMax));
  }
  // Else gRPC might not carry it, and says so in a way that leaves the outcome open.
  if (const size_t bytes = fields.value_bytes + ConditionBytes(condition); bytes > kValueBytesMax) {
    return InvalidField(field("condition.if_value"),
                        fmt::format("has, together with the value written, {} bytes; at most {} "
                                    "fit: use if_version",
                                    bytes, kValueBytesMax));
  }
  if (const std::string wrong = WrongWithCondition(fields.kind, condition); !wrong.empty()) {
    return InvalidField(field("condition"), wrong);
  }
  if (!fields.ttl) {
    return absl::OkStatus();
  }
  if (fields.kind != BatchOperation::Kind::kPut &&
      fields.kind != BatchOperation::Kind::kIncrement &&
      fields.kind != BatchOperation::Kind::kTouch) {
    return InvalidField(field("ttl"), "is allowed only for puts, increments and touches");
  }
  return CheckTtlBounds(field("ttl"), fields.ttl);
}

absl::Status CheckTtlBounds(const std::string& field,
                            std::optional<std::chrono::milliseconds> ttl) {
  if (ttl && (*ttl < kNeverExpires || *ttl > kTtlMax)) {
    return InvalidField(field, fmt::format("must be 0 (never) to {} ms (100 years), is {}",
                                           kTtlMax.count(), ttl->count()));
  }
  return absl::OkStatus();
}

absl::Status CheckPolicyTimes(const Policy& policy) {
  const auto changes = policy.changes.value_or(std::chrono::milliseconds::zero());
  if (changes.count() != 0 && (changes < std::chrono::seconds(1) || changes > kTtlMax)) {
    return InvalidField("policy.changes",
                        fmt::format("must be 0 (off), or 1000 to {} ms (100 years), is {}",
                                    kTtlMax.count(), changes.count()));
  }
  return CheckTtlBounds("policy.ttl", policy.ttl);
}

bool IsConditional(const Condition& condition) {
  return condition.if_absent || condition.if_version || condition.if_present || condition.if_value;
}

size_t ConditionBytes(const Condition& condition) {
  return condition.if_value ? condition.if_value->size() : 0;
}

std::string TtlInWords(std::chrono::milliseconds ttl) {
  for (const auto& [length, unit] : kUnitsOfTtls) {
    if (ttl.count() % length == 0) {
      return fmt::format("{} {}", ttl.count() / length, unit);
    }
  }
  return fmt::format("{} ms", ttl.count());
}

}  // namespace quorate::client
