#include "client/src/lock/lock_call.h"

#include <algorithm>
#include <utility>

#include "common/routing_key.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "quorate/lock.h"

namespace quorate::client {
namespace {

// A queue entry has the lock's ttl, clamped to this range. A dead waiter blocks others for that
// long, and a live one must keep its place across a leader change.
constexpr std::chrono::milliseconds kPlaceTtlMin{2'000};
constexpr std::chrono::milliseconds kPlaceTtlMax{10'000};
// Nodes may be at their watch limit. A waiter that retried forever would block a free lock.
constexpr Duration kUnwatchedMax = std::chrono::seconds(2);

bool LockNameHasTag(std::string_view name) {
  return RoutingKeyOfPrefix(name, RoutingRule::kTag).has_value();
}

absl::Status CheckLockSpec(const LockSpec& spec) {
  if (spec.name.empty() || spec.name.size() > kLockNameBytesMax) {
    return InvalidField("name", fmt::format("must have 1 to {} bytes, has {}", kLockNameBytesMax,
                                            spec.name.size()));
  }
  if (!LockNameHasTag(spec.name) && spec.name.contains('}')) {
    return InvalidField("name", "has a \"}\" but no {tag}, so no key can share its routing key");
  }
  if (spec.ttl < kLockTtlMin || spec.ttl > kLockTtlMax) {
    return InvalidField(
        "ttl", fmt::format("of a lock must be {} ms to {} ms, is {} ms", kLockTtlMin.count(),
                           kLockTtlMax.count(), spec.ttl.count()));
  }
  return absl::OkStatus();
}

// With the name's length, so that no lock's queue lies within another's.
std::string LockQueuePrefix(std::string_view name) {
  return fmt::format("{{{}}}~queue/{}/{}/", RoutingKey(name, RoutingRule::kTag), name.size(), name);
}

}  // namespace

std::string KeyBesideLock(std::string_view name, std::string_view suffix) {
  return LockNameHasTag(name) ? fmt::format("{}/{}", name, suffix)
                              : fmt::format("{{{}}}/{}", name, suffix);
}

LockCall::LockCall(ClientCore* core, LockSpec spec)
    : loop_(std::make_shared<LockLoop>(core, spec.keyspace)), spec_(std::move(spec)) {}

void LockCall::Start(Handler<TakenLock> done) {
  loop_->Post([self = shared_from_this(), handler = std::move(done)]() mutable {
    self->done_ = std::move(handler);
    self->Begin();
  });
}

void LockCall::Stop() {
  stopped_.store(true);
  loop_->Post([self = shared_from_this()] { self->Wake(); });
}

void LockCall::Begin() {
  if (const absl::Status valid = CheckLockSpec(spec_); !valid.ok()) {
    OnFailure(Refused<Result>(valid));
    return;
  }
  const auto self = shared_from_this();
  if (spec_.wait_max) {
    const MonotonicTime deadline =
        loop_->Now() + std::clamp<Duration>(*spec_.wait_max, Duration::zero(), kTtlMax);
    deadline_ = deadline;
    loop_->SetWaitEnd(*spec_.wait_max > Duration::zero() ? deadline_ : std::nullopt);
    deadline_timer_ = loop_->At(deadline, [self] { self->Wake(); });
  }
  loop_->core().FindKeyspace(
      spec_.keyspace, {.timeout = loop_->RequestTimeout()},
      loop_->Then<Result>([self](const Result& found) { self->OnKeyspace(found); }));
}

void LockCall::OnKeyspace(const Result& found) {
  if (!found.ok()) {
    // Do not retry this failure, since it is how a wrong address shows.
    outcome_ = found;
    GiveUp();
    return;
  }
  const std::string prefix = LockQueuePrefix(spec_.name);
  Route of_key;
  Route of_queue;
  const Router& router = *loop_->parts().router;
  if (router.FindKey(spec_.keyspace, spec_.name, &of_key) == Router::Lookup::kFound &&
      router.FindKey(spec_.keyspace, prefix, &of_queue) == Router::Lookup::kFound &&
      of_key.hash == of_queue.hash) {
    queue_prefix_ = prefix;
  }
  if (of_key.quorum) {
    OnFailure(Refused<Result>(MakeError(
        kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
        fmt::format("locks need replication = raft, and keyspace {} has quorum", spec_.keyspace))));
    return;
  }
  if (of_key.cache) {
    OnFailure(Refused<Result>(InvalidField(
        "keyspace", fmt::format("{} is a cache, which could evict the lock while it is held; use "
                                "another keyspace",
                                spec_.keyspace))));
    return;
  }
  CheckQueue();
}

// Read the queue before the first try too. Otherwise a client that releases and reacquires would
// always beat the woken waiter.
void LockCall::CheckQueue() { queue_prefix_.empty() ? Try() : ReadQueue("", Queue()); }

void LockCall::ReadQueue(const std::string& page_token, Queue queue) {
  loop_->core().Scan(
      spec_.keyspace,
      {.prefix = queue_prefix_,
       .routing_key = std::string(RoutingKey(spec_.name, RoutingRule::kTag))},
      {.timeout = loop_->RequestTimeout(),
       .keys_only = true,
       .page_token = page_token,
       .read = ReadMode::kLinearizable},
      loop_->Then<ScanPage>([self = shared_from_this(), so_far = std::move(queue)](
                                const ScanPage& page) { self->OnQueue(page, so_far); }));
}

void LockCall::OnQueue(const ScanPage& page, Queue queue) {
  if (!page.ok()) {
    OnFailure(page);
    return;
  }
  for (const ScanEntry& entry : page.entries) {
    if (place_ != nullptr && entry.version >= place_->token()) {
      queue.has_place = queue.has_place || entry.key == place_->key();
    } else if (!queue.before || entry.version > queue.before->version) {
      queue.before = entry;
    }
  }
  if (!page.next_page_token.empty()) {
    ReadQueue(page.next_page_token, std::move(queue));
  } else if (place_ != nullptr && !queue.has_place) {
    LeavePlace();
    CheckQueue();
  } else if (queue.before) {
    OnBlocked(queue.before->key);
  } else {
    Try();
  }
}

void LockCall::Try() {
  if (stopped_.load()) {
    GiveUp();
    return;
  }
  const auto self = shared_from_this();
  const auto key = std::make_shared<LockKey>(loop_, spec_.name, spec_.ttl);
  key->Take({.value = spec_.value,
             .wanted = [self](const Result& failed) { return self->WaitsOut(failed); },
             .done =
                 [self, weak = std::weak_ptr(key)](const Result& taken) {
                   if (taken.ok()) {
                     self->outcome_ = taken;
                     self->LeavePlace();
                     self->Finish(weak.lock(), "");
                   } else if (taken.reason == Reason::kConditionFalse) {
                     self->OnBlocked(self->spec_.name);
                   } else {
                     self->OnFailure(taken);
                   }
                 },
             .on_lost = spec_.on_lost});
}

void LockCall::OnBlocked(const std::string& key) {
  outcome_ = Refused<Result>(
      MakeError(kv::v1::REASON_CONDITION_FALSE, kv::v1::OUTCOME_NOT_DONE,
                key == spec_.name ? "the lock is already held" : "others wait for the lock"));
  if (!Wanted()) {
    GiveUp();
  } else if (spec_.on_wait && !std::exchange(reported_wait_, true)) {
    ReadHolder([self = shared_from_this(), key](const std::string& holder) {
      self->spec_.on_wait(self->outcome_, holder);
      self->OnBlocked(key);
    });
  } else if (!queue_prefix_.empty() && (place_ == nullptr || !place_->held())) {
    LeavePlace();
    TakePlace();
  } else {
    // With the present state: the key may have gone since it was seen.
    watch_ = loop_->core().Watch(spec_.keyspace, {.key = key},
                                 {.keys_only = true, .give_up_after = kUnwatchedMax});
    watch_->PreferLeader();  // it has just answered, and a follower may be cut off
    waiting_ = true;
    ReadWatch(/*present=*/false);
  }
}

void LockCall::TakePlace() {
  const auto self = shared_from_this();
  const auto place = std::make_shared<LockKey>(
      loop_, queue_prefix_ + loop_->parts().ids->Next(loop_->Now()).ToString(),
      std::clamp(spec_.ttl, kPlaceTtlMin, kPlaceTtlMax));
  place->Take({.wanted = [self](const Result& failed) { return self->WaitsOut(failed); },
               .done =
                   [self, weak = std::weak_ptr(place)](Result taken) {
                     if (taken.ok()) {
                       self->place_ = weak.lock();
                       self->CheckQueue();
                     } else {
                       taken.outcome = Outcome::kNotDone;  // as to the lock
                       self->OnFailure(taken);
                     }
                   },
               .on_lost =
                   [call = weak_from_this()] {
                     if (const auto waiter = call.lock()) {
                       waiter->Wake();
                     }
                   }});
}

void LockCall::LeavePlace() {
  if (const auto place = std::exchange(place_, nullptr)) {
    place->Release(nullptr);
  }
}

void LockCall::OnFailure(const Result& failed) {
  outcome_ = failed;
  IsTransientLockFailure(failed) && WaitsOut(failed) ? Pause() : GiveUp();
}

void LockCall::ReadWatch(bool present) {
  watch_->Next(loop_->Then<WatchUpdate>(
      [self = shared_from_this(), wait = waits_ended_, present](const WatchUpdate& update) {
        if (wait == self->waits_ended_) {
          self->OnWatch(update, present);
        }
      }));
}

void LockCall::OnWatch(const WatchUpdate& update, bool present) {
  if (!update.ok()) {
    // This polls if nodes do not support watches yet. The next read reports a permanent error.
    EndWatch();
    Pause();
    return;
  }
  failures_ = 0;
  using Kind = WatchEvent::Kind;
  for (const WatchEvent& event : update.events) {
    if (event.kind == Kind::kDelete || event.kind == Kind::kExpire ||
        (event.kind == Kind::kReady && !present)) {
      Wake();
      return;
    }
    present = event.kind != Kind::kReset;
  }
  ReadWatch(present);
}

void LockCall::Pause() {
  waiting_ = true;
  pause_timer_ = loop_->At(loop_->Now() + loop_->parts().JitteredBackoff(++failures_),
                           [self = shared_from_this()] { self->Wake(); });
}

void LockCall::Wake() {
  if (!std::exchange(waiting_, false)) {
    return;
  }
  ++waits_ended_;
  loop_->Cancel(pause_timer_);
  EndWatch();
  Wanted() ? CheckQueue() : GiveUp();
}

void LockCall::EndWatch() {
  if (const auto watch = std::exchange(watch_, nullptr)) {
    watch->Cancel();
  }
}

bool LockCall::Wanted() const {
  return !stopped_.load() && (!deadline_ || loop_->Now() < *deadline_);
}

bool LockCall::WaitsOut(const Result& failed) {
  const bool wanted = Wanted();
  if (wanted && spec_.on_wait && !std::exchange(reported_wait_, true)) {
    spec_.on_wait(failed, "");
  }
  return wanted;
}

void LockCall::ReadHolder(std::function<void(const std::string& holder)> done) {
  loop_->core().Get(
      spec_.keyspace, spec_.name,
      {.timeout = loop_->RequestTimeout(), .read = ReadMode::kLinearizable},
      loop_->Then<GetResult>([done = std::move(done)](const GetResult& read) { done(*read); }));
}

void LockCall::GiveUp() {
  const bool closed = loop_->parts().closed.load(std::memory_order_acquire);
  if (closed || stopped_.load()) {
    outcome_.status = absl::CancelledError(closed ? "the client was closed"
                                                  : "the wait for the lock was stopped");
    outcome_.reason = Reason::kCancelled;
    outcome_.outcome = outcome_.ok() ? Outcome::kNotDone : outcome_.outcome;
  }
  // Wait for the removal, or a program that exits now would leave an entry that blocks others.
  if (const auto place = std::exchange(place_, nullptr)) {
    place->Release([self = shared_from_this()](const Result& left) {
      left.ok() ? self->ReportHolder() : self->Finish(nullptr, "");
    });
  } else {
    ReportHolder();
  }
}

void LockCall::ReportHolder() {
  if (outcome_.reason != Reason::kConditionFalse) {
    Finish(nullptr, "");
    return;
  }
  ReadHolder(
      [self = shared_from_this()](const std::string& holder) { self->Finish(nullptr, holder); });
}

void LockCall::Finish(std::shared_ptr<LockKey> key, std::string holder) {
  loop_->Cancel(deadline_timer_);
  loop_->SetWaitEnd(std::nullopt);
  std::exchange(done_, nullptr)(TakenLock{outcome_, std::move(key), std::move(holder)});
}

}  // namespace quorate::client
