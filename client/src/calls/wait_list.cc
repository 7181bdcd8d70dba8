#include "client/src/calls/wait_list.h"

#include <utility>

namespace quorate::client {

uint64_t WaitList::Park(MonotonicTime when, Continuation continuation, absl::Status late) {
  MutexLock lock(&mutex_);
  if (closed_) {
    return 0;
  }
  // With the lock held: a timer that fires at once must find its ticket.
  const TimerId timer =
      executor_->PostAt(when, [self = shared_from_this(), ticket = ++last_ticket_,
                               late = std::move(late)] { self->Wake(ticket, late); });
  parked_.emplace(last_ticket_, Parked{.continuation = std::move(continuation), .timer = timer});
  return last_ticket_;
}

void WaitList::Wake(uint64_t ticket, absl::Status status) {
  Parked woken;
  {
    MutexLock lock(&mutex_);
    const auto found = parked_.find(ticket);
    if (found == parked_.end()) {
      return;
    }
    woken = std::move(found->second);
    parked_.erase(found);
  }
  executor_->Cancel(woken.timer);
  woken.continuation(std::move(status));
}

void WaitList::Close() {
  std::map<uint64_t, Parked> parked;
  {
    MutexLock lock(&mutex_);
    closed_ = true;
    parked.swap(parked_);
  }
  for (auto& [ticket, woken] : parked) {
    executor_->Cancel(woken.timer);
    woken.continuation(absl::CancelledError("the client was closed"));
  }
}

}  // namespace quorate::client
