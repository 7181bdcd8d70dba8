#include "server/service/batch_result.h"

#include <string>
#include <utility>

#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "server/replication/applying/request.h"
#include "server/service/receipt.h"

namespace quorate {

using internal::v1::AppliedResult;
using kv::v1::BatchResult;

absl::Status KeyNotFound() {
  return MakeError(kv::v1::REASON_KEY_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "no such key");
}

namespace {

// Returns the "not done" error for a write that was rejected when applied.
absl::Status RejectedOnApply(kv::v1::Reason reason, const AppliedResult& result,
                             const char* message) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(reason);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_current_version(result.version());
  if (result.has_met_value()) {
    detail.set_current_value(result.met_value());
  }
  return MakeError(detail, message);
}

}  // namespace

absl::Status ConditionIsFalse(const AppliedResult& result) {
  return RejectedOnApply(kv::v1::REASON_CONDITION_FALSE, result,
                         result.version().empty()
                             ? "the condition is false: the key is absent"
                             : "the condition is false: the key exists and does not meet it");
}

absl::Status RefusalOf(const AppliedResult& result) {
  if (result.condition_false()) {
    return ConditionIsFalse(result);
  }
  if (result.absent()) {
    return KeyNotFound();
  }
  if (result.not_a_number()) {
    return RejectedOnApply(kv::v1::REASON_NOT_A_NUMBER, result,
                           "the key's value is not a 64-bit decimal number");
  }
  if (result.number_overflow()) {
    return RejectedOnApply(kv::v1::REASON_NUMBER_OVERFLOW, result,
                           "the sum is out of the range of a 64-bit number");
  }
  return absl::OkStatus();
}

absl::Status AnswerTooLarge() {
  return MakeError(kv::v1::REASON_ANSWER_TOO_LARGE, kv::v1::OUTCOME_NOT_DONE,
                   "the values read or touched exceed the size limit of one request: ask for fewer "
                   "keys at a time");
}

absl::Status NotTried(const absl::Status& first) {
  auto detail = DetailOf(first).value_or(kv::v1::ErrorDetail());
  if (detail.reason() == kv::v1::REASON_UNSPECIFIED) {
    detail.set_reason(kv::v1::REASON_INTERNAL_FAULT);
  }
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  return MakeError(detail, "not tried, since an earlier operation of its partition was refused: " +
                               std::string(first.message()));
}

BatchResult RefusedResult(const absl::Status& status) {
  BatchResult result;
  PutStatus(status, &result);
  return result;
}

BatchResult ReadResult(ReadAnswer answer) {
  BatchResult result;
  if (answer.found) {
    result.set_version(std::move(answer.version));
    result.set_value(std::move(answer.value));
    result.set_ttl_ms(answer.ttl_ms);
  } else {
    result = RefusedResult(KeyNotFound());
  }
  result.set_served_by(answer.served_by);
  SetPosition(answer, result.mutable_receipt());
  if (answer.served_by == kv::v1::SERVED_BY_REPLICA) {  // a follower, which has asked its leader
    result.mutable_receipt()->set_linearizable(true);
    result.mutable_receipt()->set_age_max_ms(0);
  }
  return result;
}

BatchResult StepResult(AppliedResult step, bool is_get, const WriteAnswer& answer) {
  BatchResult result;
  if (step.expired_step()) {
    return RefusedResult(RequestIdExpired());
  }
  if (step.reused_step()) {
    return RefusedResult(RequestIdReused());
  }
  if (step.answer_too_large()) {
    return RefusedResult(AnswerTooLarge());
  }
  if (const absl::Status refused = RefusalOf(step); !refused.ok()) {
    result = RefusedResult(refused);
  } else if (step.not_applied()) {
    result =
        RefusedResult(MakeError(kv::v1::REASON_BATCH_NOT_APPLIED, kv::v1::OUTCOME_NOT_DONE,
                                "another operation could not be done, so nothing of the atomic "
                                "batch was applied"));
  } else if (is_get && !step.has_value()) {
    result = RefusedResult(KeyNotFound());
  } else {
    result.set_version(step.version());
    result.set_value(std::move(*step.mutable_value()));
    result.set_existed(step.existed());
    result.set_number(step.number());
    result.set_ttl_ms(step.ttl_ms());
  }
  result.set_served_by(answer.repeated || step.repeated_step() ? kv::v1::SERVED_BY_REQUEST_MEMORY
                                                               : kv::v1::SERVED_BY_COMMIT);
  SetPosition(answer, result.mutable_receipt());
  return result;
}

}  // namespace quorate
