#include "server/runtime/call_deadline.h"

#include <utility>
#include <vector>

namespace quorate {

TimerId CallDeadline::PostAt(MonotonicTime when, Task task) {
  {
    const MutexLock lock(&mutex_);
    if (!ended_ || when > Now()) {
      const TimerId timer = timers_.Add(when, std::move(task));
      SetTimer();
      return timer;
    }
  }
  loop_->Post(std::move(task));  // its deadline was computed before End
  return 0;
}

bool CallDeadline::Cancel(TimerId timer) {
  // Destroyed after unlocking, because the destructors of its captures may cancel other timers.
  Task cancelled;
  {
    const MutexLock lock(&mutex_);
    cancelled = timers_.Take(timer);
  }
  return cancelled != nullptr;
}

void CallDeadline::SetTimer() {
  const MonotonicTime earliest = timers_.Earliest();
  if (earliest == MonotonicTime::max() || (on_loop_ && on_loop_->first <= earliest)) {
    return;
  }
  if (on_loop_) {
    loop_->Cancel(on_loop_->second);
  }
  on_loop_ = {earliest, loop_->PostAt(earliest, [this, earliest] { OnTimer(earliest); })};
}

void CallDeadline::OnTimer(MonotonicTime when) {
  {
    const MutexLock lock(&mutex_);
    if (on_loop_ && on_loop_->first == when) {
      on_loop_.reset();  // else an earlier one was set just now
    }
  }
  // Uses the real clock, so that timers set after End do not fire.
  const MonotonicTime now = clock_->Now();
  while (Task task = TakeDue(now)) {
    task();
  }
  const MutexLock lock(&mutex_);
  SetTimer();
}

Task CallDeadline::TakeDue(MonotonicTime now) {
  const MutexLock lock(&mutex_);
  return timers_.TakeDue(now);
}

void CallDeadline::End() {
  std::vector<Task> all;
  {
    const MutexLock lock(&mutex_);
    ended_.store(true, std::memory_order_release);
    while (Task task = timers_.TakeDue(MonotonicTime::max())) {
      all.push_back(std::move(task));
    }
  }
  for (Task& task : all) {
    loop_->Post(std::move(task));
  }
}

}  // namespace quorate
