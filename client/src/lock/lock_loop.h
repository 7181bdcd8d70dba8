#ifndef CLIENT_SRC_LOCK_LOCK_LOOP_H_
#define CLIENT_SRC_LOCK_LOCK_LOOP_H_

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "client/src/calls/operation.h"
#include "client/src/client_core.h"
#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

// Runs the steps of one lock serially and without nesting, so that their state needs no mutex. They
// run on the client's executor or, once the client is closed, on the posting thread. The lock and
// the pending steps keep it alive. Thread-safe.
class LockLoop : public std::enable_shared_from_this<LockLoop> {
 public:
  // `core` outlives its own Close, its answers, and the last call from outside.
  LockLoop(ClientCore* core, std::string keyspace)
      : core_(core), parts_(core->parts_), keyspace_(std::move(keyspace)) {}

  [[nodiscard]] ClientCore& core() const { return *core_; }
  [[nodiscard]] CoreParts& parts() const { return *parts_; }
  [[nodiscard]] const std::string& keyspace() const { return keyspace_; }
  [[nodiscard]] MonotonicTime Now() const { return parts_->clock->Now(); }

  // Runs `step` at `when`, or as soon as the client is closed. Returns a ticket for Cancel.
  uint64_t At(MonotonicTime when, Task step);
  void Post(Task step) { At(Now(), std::move(step)); }
  // The step may still run if the client is closing. Ticket 0 is ignored.
  void Cancel(uint64_t ticket);
  // Returns a handler that posts `step(result)` to this loop.
  template <class R, class Step>
  [[nodiscard]] Handler<R> Then(Step step) {
    return [self = shared_from_this(), step = std::move(step)](R result) mutable {
      self->Post([next = std::move(step), ended = std::move(result)]() mutable { next(ended); });
    };
  }

  // Makes requests time out at `end`, though each gets at least a second. If it is unset, they use
  // the client's default. Call this on the loop.
  void SetWaitEnd(std::optional<MonotonicTime> end) { wait_end_ = end; }
  [[nodiscard]] Duration RequestTimeout() const {
    const Duration left = wait_end_
                              ? std::max<Duration>(*wait_end_ - Now(), std::chrono::seconds(1))
                              : Duration::max();
    return left < core_->default_timeout_ ? left : kDefaultTimeout;
  }

  // The calling thread is in a step of this loop.
  [[nodiscard]] bool IsCurrent() const;

 private:
  void Run(Task step);
  // Returns null if the queue is empty, and the calling thread then stops being the runner.
  Task NextStep();

  ClientCore* const core_;
  const std::shared_ptr<CoreParts> parts_;
  const std::string keyspace_;
  std::optional<MonotonicTime> wait_end_;
  mutable Mutex mutex_;
  std::deque<Task> steps_ ABSL_GUARDED_BY(mutex_);
  std::thread::id runner_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_LOCK_LOCK_LOOP_H_
