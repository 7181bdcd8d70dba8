#include "client/src/lock/lock_key.h"

#include <algorithm>

#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// The ttl's safety margin is twice the 1% by which the rates of two steady clocks may differ.
constexpr int kLockDriftShare = 50;
// How often an abandoned put is retried, to learn whether there is a key to remove. The retries
// outlast an outage of ten minutes.
constexpr int kUnwantedRepeatsMax = 120;
constexpr int kConfirmationsMax = 3;
// Well within the time for which servers remember a request.
constexpr Duration kRenewalTimeoutMax = std::chrono::minutes(1);

Result TakenTooLate(Outcome outcome) {
  auto result =
      Refused<Result>(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                                "the lock was free, but the cluster did not answer within half of "
                                "its ttl; try again, or use a longer ttl"));
  result.outcome = outcome;
  return result;
}

}  // namespace

bool IsTransientLockFailure(const Result& failed) {
  switch (failed.reason) {
    case Reason::kUnreachable:
    case Reason::kDeadline:
    case Reason::kCannotServe:
    case Reason::kOverloaded:
    case Reason::kRequestIdExpired:
      return true;
    default:
      return false;
  }
}

void LockKey::Take(Taker taker) {
  taker_ = std::move(taker);
  put_sent_ = loop_->Now();
  Put(std::nullopt);
}

void LockKey::Put(const std::optional<RequestId>& repeats) {
  loop_->core().Put(loop_->keyspace(), key_, taker_.value,
                    {.timeout = loop_->RequestTimeout(),
                     .condition = Condition::IfAbsent(),
                     .request_id = repeats,
                     .ttl = ttl_},
                    loop_->Then<WriteResult>(
                        [self = shared_from_this()](const WriteResult& put) { self->OnPut(put); }));
}

void LockKey::OnPut(const WriteResult& put) {
  if (put.ok()) {
    token_ = put.version;
    taker_.done ? OnTaken(put_sent_) : Remove(nullptr);
    return;
  }
  const bool repeats = put.outcome == Outcome::kUnknown && IsTransientLockFailure(put) &&
                       put.reason != Reason::kRequestIdExpired;
  if (taker_.done && (!repeats || !taker_.wanted(put))) {
    Report(put);
  }
  // Reuse the request id, or a new put would mistake the first one's key for another client's.
  if (repeats && (taker_.done || ++unwanted_repeats_ <= kUnwantedRepeatsMax)) {
    loop_->At(loop_->Now() + loop_->parts().JitteredBackoff(++failures_),
              [self = shared_from_this(), id = put.request_id] { self->Put(id); });
  }
}

void LockKey::OnTaken(MonotonicTime sent) {
  // A late answer, or the remembered one to a repeat, may be of a key that has expired since.
  if (loop_->Now() >= sent + ttl_ / 2) {
    Confirm();
    return;
  }
  {
    MutexLock lock(&mutex_);
    held_until_ = EndFor(sent);
  }
  failures_ = 0;
  SetTimers(sent);
  Report({});
}

void LockKey::Confirm() {
  const auto self = shared_from_this();
  if (++confirmations_ > kConfirmationsMax) {
    Remove([self](const Result& removed) {
      self->Report(TakenTooLate(removed.ok() ? Outcome::kNotDone : Outcome::kUnknown));
    });
    return;
  }
  Touch(loop_->RequestTimeout(), [self, sent = loop_->Now()](const WriteResult& touched) {
    if (touched.ok()) {
      self->OnTaken(sent);
      return;
    }
    self->gone_ = touched.reason == Reason::kConditionFalse;
    if (self->gone_ || !IsTransientLockFailure(touched) || !self->taker_.wanted(touched)) {
      self->confirmations_ = kConfirmationsMax;
    }
    self->Confirm();
  });
}

void LockKey::Report(const Result& result) {
  taker_.wanted = nullptr;
  if (!result.ok()) {
    taker_.on_lost = nullptr;
  }
  std::exchange(taker_.done, nullptr)(result);
}

void LockKey::Touch(Duration timeout, Handler<WriteResult> done) {
  loop_->core().Touch(loop_->keyspace(), key_,
                      {.timeout = timeout, .condition = Condition::IfVersion(token_), .ttl = ttl_},
                      loop_->Then<WriteResult>(std::move(done)));
}

MonotonicTime LockKey::EndFor(MonotonicTime sent) const {
  return sent + ttl_ - Duration(ttl_) / kLockDriftShare;
}

void LockKey::SetTimers(MonotonicTime sent) {
  loop_->Cancel(end_timer_);
  end_timer_ = loop_->At(EndFor(sent), [self = shared_from_this()] { self->Lose(); });
  renewal_timer_ = loop_->At(sent + ttl_ / 3, [self = shared_from_this()] { self->Renew(); });
}

void LockKey::Renew() {
  const Duration left = held_for();
  if (left == Duration::zero()) {
    Lose();
    return;
  }
  Touch(std::min(left, kRenewalTimeoutMax),
        [self = shared_from_this(), sent = loop_->Now()](const WriteResult& touched) {
          self->OnRenewal(sent, touched);
        });
}

void LockKey::OnRenewal(MonotonicTime sent, const WriteResult& touched) {
  gone_ = gone_ || touched.reason == Reason::kConditionFalse ||
          touched.reason == Reason::kKeyspaceNotFound;
  bool holds = !gone_ && touched.reason != Reason::kCancelled;
  {
    MutexLock lock(&mutex_);
    holds = holds && Left() > Duration::zero();
    if (holds && touched.ok()) {
      held_until_ = EndFor(sent);
    }
  }
  if (!holds) {
    Lose();
  } else if (touched.ok()) {
    failures_ = 0;
    SetTimers(sent);
  } else {
    // A touch of unknown outcome needs no repeat: whenever it lands, the key only lives longer.
    const Duration pause =
        std::min<Duration>(loop_->parts().JitteredBackoff(++failures_), ttl_ / 10);
    renewal_timer_ =
        loop_->At(loop_->Now() + pause, [self = shared_from_this()] { self->Renew(); });
  }
}

Duration LockKey::Left() const {
  return held_until_ ? *held_until_ - loop_->Now() : Duration::zero();
}

Duration LockKey::held_for() const {
  MutexLock lock(&mutex_);
  return std::max(Left(), Duration::zero());
}

bool LockKey::lost() const {
  MutexLock lock(&mutex_);
  return released_ ? was_lost_ : Left() <= Duration::zero();
}

bool LockKey::WaitUntilLost(Duration wait_max) const {
  const MonotonicTime began = loop_->Now();
  MutexLock lock(&mutex_);
  while (Left() > Duration::zero()) {
    const Duration waited = loop_->Now() - began;
    if (waited >= wait_max) {
      return false;
    }
    ended_.WaitFor(&mutex_, std::min(Left(), wait_max - waited));
  }
  return true;
}

bool LockKey::EndHolding(bool releases) {
  MutexLock lock(&mutex_);
  if (!released_) {
    was_lost_ = Left() <= Duration::zero();
    kept_until_ = held_until_.value_or(MonotonicTime::min());
  }
  held_until_.reset();
  released_ = released_ || releases;
  ended_.NotifyAll();
  return released_;
}

// The key is left alone: its holder may still be winding up.
void LockKey::Lose() {
  const bool released = EndHolding(/*releases=*/false);
  loop_->Cancel(renewal_timer_);
  loop_->Cancel(end_timer_);
  const std::function<void()> on_lost = std::exchange(taker_.on_lost, nullptr);
  if (on_lost && !released) {
    on_lost();
  }
}

void LockKey::Commit(const BatchOperations& operations, BatchOptions options,
                     Handler<BatchResult> done) {
  BatchOperations checked;
  checked.Check(key_, Condition::IfVersion(token_));
  for (const BatchOperation& operation : operations.all()) {
    checked.Add(operation);
  }
  options.atomic = true;
  loop_->core().Batch(
      loop_->keyspace(), checked, options,
      [self = shared_from_this(), handler = std::move(done)](BatchResult result) mutable {
        if (result.operations.front().exact_reason() == ExactReason::kConditionFalse) {
          self->EndHolding(/*releases=*/false);
          self->loop_->Post([self] { self->Lose(); });
        }
        result.operations.erase(result.operations.begin());
        handler(std::move(result));
      });
}

void LockKey::Release(Handler<Result> done) {
  EndHolding(/*releases=*/true);
  loop_->Post([self = shared_from_this(), handler = std::move(done)]() mutable {
    self->Lose();
    self->Remove(std::move(handler));
  });
}

// A renewal that is under way does no harm: a touch brings no key back.
void LockKey::Remove(Handler<Result> done) {
  auto ended = [self = shared_from_this(), was_gone = gone_,
                is_first = !std::exchange(has_removed_, true),
                handler = std::move(done)](const Result& removed) mutable {
    // Later the key may have expired after the release, or an earlier removal has taken it.
    if (is_first && (was_gone || removed.reason == Reason::kConditionFalse)) {
      MutexLock lock(&self->mutex_);
      self->was_lost_ = self->was_lost_ || self->loop_->Now() < self->kept_until_;
    }
    self->gone_ = self->gone_ || removed.ok() || removed.reason == Reason::kConditionFalse;
    if (handler) {
      handler(self->gone_ ? Result() : removed);
    }
  };
  if (gone_) {
    ended(Result());
    return;
  }
  loop_->core().Delete(
      loop_->keyspace(), key_,
      {.timeout = loop_->RequestTimeout(), .condition = Condition::IfVersion(token_)},
      loop_->Then<WriteResult>(std::move(ended)));
}

}  // namespace quorate::client
