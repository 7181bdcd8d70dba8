#include "quorate/watch.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "client/src/client_core.h"
#include "client/src/wait.h"
#include "client/src/watch/watch_call.h"
#include "common/mutex.h"
#include "quorate/keyspace.h"

namespace quorate::client {
namespace {

WatchUpdate CancelledUpdate() {
  WatchUpdate update;
  update.status = absl::CancelledError("the watch was cancelled");
  update.outcome = Outcome::kNotDone;
  update.reason = Reason::kCancelled;
  return update;
}

}  // namespace

// Holds an update for the reading thread. A Watch and its pending Next share it.
class Watch::Inbox : public std::enable_shared_from_this<Inbox> {
 public:
  Inbox(std::shared_ptr<ClientCore> core, std::shared_ptr<WatchCall> call)
      : core_(std::move(core)), call_(std::move(call)) {}

  std::optional<WatchUpdate> Take(Duration timeout) {
    if (core_->IsClosingThread()) {
      Cancel();  // Close would do this only after the handler that waits here
    } else if (timeout > Duration::zero() && core_->IsOwnThread()) {
      return CannotWait<WatchUpdate>(Outcome::kNotDone, "the watch was not read");
    }
    const MonotonicTime until =
        core_->Now() + std::clamp<Duration>(timeout, Duration::zero(), kTtlMax);
    if (!std::exchange(asked_, true)) {
      call_->Next([self = shared_from_this()](WatchUpdate update) {
        MutexLock lock(&self->mutex_);
        self->arrived_ = std::move(update);
        self->changed_.NotifyAll();
      });
    }
    MutexLock lock(&mutex_);
    while (!arrived_ && !cancelled_) {
      const Duration left = until - core_->Now();
      if (left <= Duration::zero()) {
        return std::nullopt;
      }
      changed_.WaitFor(&mutex_, left);
    }
    if (cancelled_) {
      return CancelledUpdate();
    }
    asked_ = false;
    return std::exchange(arrived_, std::nullopt);
  }

  void Cancel() {
    {
      MutexLock lock(&mutex_);
      cancelled_ = true;
      changed_.NotifyAll();
    }
    call_->Cancel();
  }

 private:
  const std::shared_ptr<ClientCore> core_;  // keeps what the call works with
  const std::shared_ptr<WatchCall> call_;
  bool asked_ = false;  // the reader's: an update is on its way, or has arrived

  Mutex mutex_;
  CondVar changed_;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<WatchUpdate> arrived_ ABSL_GUARDED_BY(mutex_);
};

Watch::Watch(std::shared_ptr<ClientCore> core, std::shared_ptr<WatchCall> call,
             std::string resume_token)
    : inbox_(std::make_shared<Inbox>(std::move(core), std::move(call))),
      resume_token_(std::move(resume_token)) {}

Watch& Watch::operator=(Watch&& other) noexcept {
  if (this != &other) {
    Cancel();
    inbox_ = std::move(other.inbox_);
    resume_token_ = std::move(other.resume_token_);
    update_ = std::move(other.update_);
    next_ = other.next_;
    element_ = std::move(other.element_);
    failed_ = other.failed_;
  }
  return *this;
}

WatchUpdate Watch::Next() {
  std::optional<WatchUpdate> update = NextFor(Duration::max());
  return update ? *std::move(update) : CancelledUpdate();
}

std::optional<WatchUpdate> Watch::NextFor(std::chrono::nanoseconds timeout) {
  std::optional<WatchUpdate> update;
  if (inbox_ == nullptr) {
    update = CancelledUpdate();
  } else if (next_ < update_.events.size()) {
    update_.events.erase(update_.events.begin(),
                         update_.events.begin() + static_cast<ptrdiff_t>(next_));
    update = std::exchange(update_, WatchUpdate());
  } else {
    update = inbox_->Take(timeout);
  }
  if (update && update->ok()) {
    resume_token_ = update->resume_token;
  } else if (update) {
    update->resume_token = resume_token_;
  }
  return update;
}

void Watch::Cancel() {
  // A copy: the reader that is woken may destroy this.
  if (const std::shared_ptr<Inbox> inbox = inbox_) {
    inbox->Cancel();
  }
}

Watch::Iterator Watch::begin() {
  element_.reset();
  failed_ = false;
  return Iterator(this);
}

absl::StatusOr<WatchEvent>& Watch::Element() {
  if (element_) {
    return *element_;
  }
  while (next_ >= update_.events.size()) {
    std::string before = resume_token_;
    update_ = Next();
    next_ = 0;
    if (!update_.ok()) {
      failed_ = true;
      return element_.emplace(update_.status);
    }
    if (!update_.events.empty()) {
      resume_token_ = std::move(before);
    }
  }
  if (next_ + 1 == update_.events.size()) {
    resume_token_ = update_.resume_token;
  }
  return element_.emplace(std::move(update_.events[next_++]));
}

void Watch::Advance() {
  (void)Element();  // skips an element that was never dereferenced, too
  element_.reset();
}

// Delivers updates to the callback in order. A Subscription and its pending Next share it.
class Subscription::Feed : public std::enable_shared_from_this<Feed> {
 public:
  using Callback = absl::AnyInvocable<void(WatchUpdate)>;

  Feed(std::shared_ptr<ClientCore> core, std::shared_ptr<WatchCall> call, Callback callback)
      : core_(std::move(core)), call_(std::move(call)), callback_(std::move(callback)) {}

  void Ask() {
    call_->Next([self = shared_from_this()](WatchUpdate update) { self->Tell(std::move(update)); });
  }

  void Cancel() {
    Callback dropped;  // without the lock: what it holds may cancel
    {
      MutexLock lock(&mutex_);
      cancelled_ = true;
      while (telling_ != std::thread::id() && telling_ != std::this_thread::get_id()) {
        changed_.Wait(&mutex_);
      }
      dropped = std::exchange(callback_, nullptr);
    }
    call_->Cancel();
  }

 private:
  void Tell(WatchUpdate update) {
    Callback callback;
    {
      MutexLock lock(&mutex_);
      if (cancelled_) {
        return;
      }
      telling_ = std::this_thread::get_id();
      callback = std::exchange(callback_, nullptr);
    }
    const bool goes_on = update.ok();
    callback(std::move(update));
    if (!goes_on) {
      callback = nullptr;
    }
    bool cancelled = false;
    {
      MutexLock lock(&mutex_);
      cancelled = cancelled_;
      if (!cancelled) {
        callback_ = std::exchange(callback, nullptr);
        telling_ = std::thread::id();
      }
    }
    if (cancelled) {
      callback = nullptr;  // before Cancel returns: it may hold what goes then
      MutexLock lock(&mutex_);
      telling_ = std::thread::id();
      changed_.NotifyAll();
    } else if (goes_on) {
      Ask();
    }
  }

  const std::shared_ptr<ClientCore> core_;  // keeps what the call works with
  const std::shared_ptr<WatchCall> call_;

  Mutex mutex_;
  CondVar changed_;
  Callback callback_ ABSL_GUARDED_BY(mutex_);  // taken out while it runs
  std::thread::id telling_ ABSL_GUARDED_BY(mutex_);
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
};

Subscription::Subscription(std::shared_ptr<ClientCore> core, std::shared_ptr<WatchCall> call,
                           absl::AnyInvocable<void(WatchUpdate)> callback)
    : feed_(std::make_shared<Feed>(std::move(core), std::move(call), std::move(callback))) {
  feed_->Ask();
}

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (this != &other) {
    Cancel();
    feed_ = std::move(other.feed_);
  }
  return *this;
}

void Subscription::Cancel() {
  // A copy: the callback may be the owner of this.
  if (const std::shared_ptr<Feed> feed = feed_) {
    feed->Cancel();
  }
}

Watch Keyspace::Watch(const WatchRange& range, const WatchOptions& options) const {
  return {core_, core_->Watch(name_, range, options), options.resume_token};
}

Subscription Keyspace::WatchAsync(const WatchRange& range, const WatchOptions& options,
                                  absl::AnyInvocable<void(WatchUpdate)> callback) const {
  return {core_, core_->Watch(name_, range, options), std::move(callback)};
}

}  // namespace quorate::client
