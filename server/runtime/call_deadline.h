// The time that calls go by: it runs out when the node stops.
#ifndef SERVER_RUNTIME_CALL_DEADLINE_H_
#define SERVER_RUNTIME_CALL_DEADLINE_H_

#include <atomic>
#include <optional>
#include <utility>

#include "common/mutex.h"
#include "common/timer_table.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Whatever a service, a coordinator or a question to another node does ends by the call's deadline,
// and says then what became of it. So a node that stops need not know what is open: it turns on the
// clock by more than any call may take, and all of it ends in its own words.
//
// Clock and event loop of one node's calls. The loop, which has other things to do, hears of the
// earliest deadline only. Any thread. Runs nothing once the loop has stopped.
class CallDeadline final : public Clock, public Executor {
 public:
  // Both outlive it; the loop's tasks do not run after it.
  CallDeadline(const Clock* clock, Executor* loop) : clock_(clock), loop_(loop) {}

  // Every deadline has passed: all timers come at once, in their order. What is set from then on
  // for a time that is still to come never does. Once.
  void End();

  [[nodiscard]] MonotonicTime Now() const override {
    return clock_->Now() + (ended_.load(std::memory_order_acquire) ? kAhead : Duration::zero());
  }
  [[nodiscard]] WallMicros WallNow() const override { return clock_->WallNow(); }

  bool Post(Task task) override { return loop_->Post(std::move(task)); }
  TimerId PostAt(MonotonicTime when, Task task) override;
  bool Cancel(TimerId timer) override;
  [[nodiscard]] size_t QueueLength() const override { return loop_->QueueLength(); }
  [[nodiscard]] bool IsCurrent() const override { return loop_->IsCurrent(); }
  // Timers that are set.
  [[nodiscard]] size_t timers() const ABSL_LOCKS_EXCLUDED(mutex_) {
    const MutexLock lock(&mutex_);
    return timers_.size();
  }

 private:
  // A deadline of more than a year is none (grpc_call_context.cc).
  static constexpr Duration kAhead = std::chrono::hours(24 * 366);

  void SetTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnTimer(MonotonicTime when) ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] Task TakeDue(MonotonicTime now) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  Executor* const loop_;
  std::atomic<bool> ended_{false};

  mutable Mutex mutex_;
  TimerTable timers_ ABSL_GUARDED_BY(mutex_);
  // The loop's, and when it comes: not after the earliest of ours.
  std::optional<std::pair<MonotonicTime, TimerId>> on_loop_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_CALL_DEADLINE_H_
