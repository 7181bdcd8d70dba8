#include "server/redis/execution/effects_chain.h"

#include <algorithm>
#include <string>
#include <utility>

#include "proto/error_detail.h"
#include "server/replication/applying/request.h"
#include "server/replication/expiry_time.h"
#include "server/replication/no_space.h"

namespace quorate::redis {
namespace {

using internal::v1::ExecuteResponse;

absl::Status MustRunAgain() {
  return MakeError(kv::v1::REASON_CONFLICT, kv::v1::OUTCOME_NOT_DONE,
                   "a key expired, or an earlier write failed, while the command ran");
}

// Answers a request of an entry that the replicas have refused.
absl::StatusOr<ExecuteResponse> AnswerOfRefused(const internal::v1::AppliedResult& step,
                                                bool is_retry) {
  if (!step.repeated_step()) {
    return step.expired_step() && is_retry ? RequestIdExpired() : MustRunAgain();
  }
  if (ExecuteResponse stored; !step.response().empty() && stored.ParseFromString(step.response())) {
    return stored;
  }
  return MakeError(kv::v1::REASON_REQUEST_ID_EXPIRED, kv::v1::OUTCOME_UNKNOWN,
                   "the reply was lost, and was too large to be stored for a retry");
}

}  // namespace

bool IsForLackOfSpace(const absl::Status& error) {
  return !error.ok() && DetailOf(error).value_or(kv::v1::ErrorDetail()).field() == kDiskQuota;
}

void EffectsChain::Begin(uint64_t first_id) {
  first_id_ = applied_id_ = newest_id_ = first_id;
  expired_through_us_ = 0;
  is_lost_ = false;
  RollBack();
}

void EffectsChain::RollBack() {
  last_id_ = applied_id_;
  failed_id_ = kNone;
}

void EffectsChain::Add(Batch batch) {
  last_id_ = batch.is_logged ? batch.id : last_id_;
  open_bytes_ += batch.bytes;
  open_.push_back(std::move(batch));
  AnswerFinished();
}

void EffectsChain::OnResult(uint64_t id, absl::StatusOr<WriteAnswer> result) {
  if (!result.ok() || result->result.not_applied()) {
    failed_id_ = std::min(failed_id_, id);
    is_lost_ |= !result.ok() && OutcomeOf(result.status()) != kv::v1::OUTCOME_NOT_DONE;
  }
  std::ranges::find(open_, id, &Batch::id)->result = std::move(result);
  AnswerFinished();
}

void EffectsChain::AnswerFinished() {
  while (!open_.empty() && (!open_.front().has_result_to_come || open_.front().result)) {
    open_bytes_ -= open_.front().bytes;
    Answer(std::move(open_.front()));
    open_.pop_front();
  }
}

void EffectsChain::Answer(Batch batch) {
  const absl::StatusOr<WriteAnswer> result = std::move(batch.result).value_or(WriteAnswer());
  const bool has_succeeded =
      batch.is_logged
          ? result.ok() && !result->result.not_applied()
          : batch.id < failed_id_ && !HasExpired(batch.alive_until_us, expired_through_us_);
  if (has_succeeded && batch.is_logged) {
    applied_id_ = batch.id;
    expired_through_us_ = result->result.expired_through_us();
  }
  // A request that would fit into the disk alone must not fail with the others.
  const bool shares_error =
      !result.ok() && (batch.responses.size() == 1 || !IsForLackOfSpace(result.status()));
  int step = -1;
  for (HeldResponse& held : batch.responses) {
    step += held.is_logged ? 1 : 0;
    if (held.done == nullptr) {
      continue;
    }
    if (has_succeeded) {
      held.done(std::move(held.response));
    } else if (shares_error) {
      held.done(held.is_logged ? result.status()
                               : WithOutcome(result.status(), kv::v1::OUTCOME_NOT_DONE));
    } else if (result.ok() && held.is_logged) {
      held.done(AnswerOfRefused(result->result.steps(step), held.is_retry));
    } else {
      held.done(MustRunAgain());
    }
  }
}

void EffectsChain::FailOverdue(MonotonicTime now) {
  for (Batch& batch : open_) {
    for (HeldResponse& held : batch.responses) {
      if (held.done != nullptr && held.deadline <= now) {
        std::exchange(held.done, nullptr)(
            MakeError(kv::v1::REASON_DEADLINE,
                      held.is_logged ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE,
                      "the leader stopped waiting for a majority of the replicas"));
      }
    }
  }
}

}  // namespace quorate::redis
