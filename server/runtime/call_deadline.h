#ifndef SERVER_RUNTIME_CALL_DEADLINE_H_
#define SERVER_RUNTIME_CALL_DEADLINE_H_

#include <atomic>
#include <optional>
#include <utility>

#include "common/mutex.h"
#include "common/timer_table.h"
#include "server/runtime/runtime.h"

namespace quorate {

// The clock and executor of one node's calls, which can expire all deadlines at shutdown. Every
// service call, coordinator and peer RPC ends by its deadline and reports its outcome. So a
// stopping node need not track them: it advances this clock past every deadline, and each call
// fails through its own timeout path.
//
// Only the earliest timer is set on the underlying loop. Thread-safe. Runs nothing once that loop
// has stopped.
class CallDeadline final : public Clock, public Executor {
 public:
  // Both must outlive this object, and the loop must run no task after it is destroyed.
  CallDeadline(const Clock* clock, Executor* loop) : clock_(clock), loop_(loop) {}

  // Advances the clock and fires all timers in order. Timers set afterwards for a future time never
  // fire. Call it once.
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
  // The number of pending timers.
  [[nodiscard]] size_t timers() const ABSL_LOCKS_EXCLUDED(mutex_) {
    const MutexLock lock(&mutex_);
    return timers_.size();
  }

 private:
  // A deadline more than a year away counts as no deadline (grpc_call_context.cc).
  static constexpr Duration kAhead = std::chrono::hours(24 * 366);

  void SetTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnTimer(MonotonicTime when) ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] Task TakeDue(MonotonicTime now) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  Executor* const loop_;
  std::atomic<bool> ended_{false};

  mutable Mutex mutex_;
  TimerTable timers_ ABSL_GUARDED_BY(mutex_);
  // The one timer set on `loop_`. It fires no later than the earliest of `timers_`.
  std::optional<std::pair<MonotonicTime, TimerId>> on_loop_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_CALL_DEADLINE_H_
