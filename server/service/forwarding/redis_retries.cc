#include "server/service/forwarding/redis_retries.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "common/backoff.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/service/forwarding/forwarded_call.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/redis_routing.h"

namespace quorate {
namespace {

using internal::v1::ExecuteRequest;
using internal::v1::ExecuteResponse;

constexpr Backoff kRedisRetryPause{.first = std::chrono::microseconds(500),
                                   .max = std::chrono::milliseconds(100)};
// An older time may have left the deduplication table, and a retry with it would be unknown. So the
// request then has the time 0, which only asks for the leader's.
constexpr Duration kLeaderTimeAgeMax = std::chrono::milliseconds(500);
constexpr size_t kLeaderTimesMax = 16384;
// A blocking command of unknown outcome gets this many more timeouts, which makes about a minute.
constexpr int kBlockingExtensionsMax = 11;

}  // namespace

// One request. Its pending callback owns it.
class RedisRetries::Call : public std::enable_shared_from_this<Call> {
 public:
  Call(RedisRetries* owner, CallContext call, const ExecuteRequest& request,
       Reply<ExecuteResponse> reply)
      : owner_(owner), call_(std::move(call)), reply_(std::move(reply)) {
    if (request.access() != internal::v1::REDIS_ACCESS_READ) {
      own_request_ = request;
      owner->AssignId(FindGroup(), own_request_.mutable_header());
    } else if (call_.hold_request) {
      held_request_ = std::shared_ptr<const ExecuteRequest>(call_.hold_request(), &request);
    } else {
      own_request_ = request;
    }
    call_.hold_request = [this] { return shared_from_this(); };
  }

  void Attempt() {
    owner_->here_->Call(
        call_, request(), [self = shared_from_this()](absl::StatusOr<ExecuteResponse> own) {
          IsForAnotherNode(own.status()) ? self->Forward(own.status()) : self->Take(std::move(own));
        });
  }

 private:
  [[nodiscard]] const ExecuteRequest& request() const {
    return held_request_ != nullptr ? *held_request_ : own_request_;
  }

  // This only chooses the time for the id, which the leader corrects. So it may miss a cutover.
  [[nodiscard]] GroupId FindGroup() {
    if (group_.IsZero()) {
      const auto found =
          owner_->context_->Find(request().header().keyspace(), KeyToRoute(request()));
      group_ = found ? found->group() : GroupId();
    }
    return group_;
  }

  void Forward(absl::Status refusal) {
    internal::v1::ForwardedRequest forwarded = NewForwardedRequest(call_);
    *forwarded.mutable_execute() = request();
    ForwardedCall::Start(
        owner_->context_, call_, std::move(forwarded), std::move(refusal),
        [self = shared_from_this()](absl::StatusOr<internal::v1::ForwardedResponse> answer) {
          answer.ok() ? self->Take(std::move(*answer->mutable_execute()))
                      : self->Take(answer.status());
        });
  }

  void Take(absl::StatusOr<ExecuteResponse> answer) {
    if (!answer.ok()) {
      if (own_request_.header().request_id().cluster_time_us() != 0 &&
          OutcomeOf(answer.status()) != kv::v1::OUTCOME_NOT_DONE) {
        own_request_.set_retry(true);
      }
      MayPass(answer.status()) ? Retry(answer.status()) : Fail(answer.status());
      return;
    }
    if (answer->cluster_time_us() != 0) {
      owner_->NoteTime(FindGroup(), answer->cluster_time_us());
    }
    if (answer->answered() > 0 || !answer->cursor().empty()) {
      reply_(std::move(answer));
      return;
    }
    owner_->AssignId(FindGroup(), own_request_.mutable_header());
    if (retries_++ == 0) {
      Attempt();
      return;
    }
    Retry(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                    "too many other writes overtook this one"));
  }

  [[nodiscard]] bool MayPass(const absl::Status& error) const {
    switch (ReasonOf(error)) {
      case kv::v1::REASON_KEYSPACE_NOT_FOUND:
      case kv::v1::REASON_REQUEST_ID_EXPIRED:
        return false;
      case kv::v1::REASON_CONFLICT:
      case kv::v1::REASON_DEADLINE:
        return true;
      default:
        // The caller can wait out an overload itself, but cannot repeat a write that may be done.
        return request().retry() || IsForAnotherNode(error) || absl::IsUnavailable(error);
    }
  }

  void Retry(const absl::Status& error) {
    const ForwardingContext::Parts& parts = owner_->context_->parts();
    const MonotonicTime when = parts.clock->Now() + kRedisRetryPause.Delay(retries_++);
    // An attempt that begins at the last moment would only turn "not done" into "unknown".
    if ((when + kRedisRetryPause.max >= call_.deadline && !ExtendDeadline(when)) ||
        !parts.view->ForRouting().ok() || (call_.given_up && call_.given_up->load())) {
      Fail(error);
    } else {
      parts.control->PostAt(when, [self = shared_from_this()] { self->Attempt(); });
    }
  }

  // Giving up on a pop could lose its element, and a client that blocks is prepared to wait. But it
  // may have stopped reading, so the later attempts only ask for the result.
  [[nodiscard]] bool ExtendDeadline(MonotonicTime from) {
    if (!request().retry() || !request().has_waiter() || ++extensions_ > kBlockingExtensionsMax) {
      return false;
    }
    call_.deadline = from + kTimeoutDefault;
    own_request_.mutable_waiter()->set_lifetime_ms(0);
    return true;
  }

  // Rule 8: that the last attempt was not done says nothing of the earlier ones.
  void Fail(const absl::Status& error) {
    const bool maybe_done = request().retry();
    reply_(WithOutcome(error, maybe_done ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE));
  }

  RedisRetries* const owner_;
  CallContext call_;
  // A request that only reads is not changed, so it need not be copied.
  std::shared_ptr<const ExecuteRequest> held_request_;
  ExecuteRequest own_request_;
  Reply<ExecuteResponse> reply_;
  GroupId group_;
  int retries_ = 0;
  int extensions_ = 0;
};

RedisRetries::RedisRetries(KeyValueService* here, ForwardingContext* context, uint64_t nonce)
    : here_(here),
      context_(context),
      client_id_(fmt::format("{:016x}", nonce)),
      sequence_(nonce >> 32) {}

void RedisRetries::Execute(const CallContext& call, const ExecuteRequest& request,
                           Reply<ExecuteResponse> reply) {
  std::make_shared<Call>(this, call, request, std::move(reply))->Attempt();
}

void RedisRetries::AssignId(GroupId group, kv::v1::RequestHeader* header) {
  kv::v1::RequestId* const id = header->mutable_request_id();
  id->set_client_id(client_id_);
  const MutexLock lock(&mutex_);
  id->set_sequence(++sequence_);
  const auto time = times_.find(group);
  const bool is_recent = time != times_.end() &&
                         context_->parts().clock->Now() - time->second.heard < kLeaderTimeAgeMax;
  id->set_cluster_time_us(is_recent ? time->second.time_us : 0);
}

void RedisRetries::NoteTime(GroupId group, uint64_t time_us) {
  const MutexLock lock(&mutex_);
  if (times_.size() >= kLeaderTimesMax) {
    times_.clear();
  }
  times_[group] = {.time_us = time_us, .heard = context_->parts().clock->Now()};
}

}  // namespace quorate
