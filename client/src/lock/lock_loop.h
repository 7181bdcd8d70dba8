// Where the steps of one lock run.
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

// Runs steps one at a time, and none inside another, so that their state needs no mutex: on the
// client's executor, or once the client is closed on whichever thread brings them. Held by the
// steps that wait, and by the lock. Any thread.
class LockLoop : public std::enable_shared_from_this<LockLoop> {
 public:
  // `core` outlives its own Close, its answers, and the last call from outside.
  LockLoop(ClientCore* core, std::string keyspace)
      : core_(core), parts_(core->parts_), keyspace_(std::move(keyspace)) {}

  [[nodiscard]] ClientCore& core() const { return *core_; }
  [[nodiscard]] CoreParts& parts() const { return *parts_; }
  [[nodiscard]] const std::string& keyspace() const { return keyspace_; }
  [[nodiscard]] MonotonicTime Now() const { return parts_->clock->Now(); }

  // At `when`, or as soon as the client is closed. Returns a ticket for Cancel.
  uint64_t At(MonotonicTime when, Task step);
  void Post(Task step) { At(Now(), std::move(step)); }
  // While the client is being closed the step may run all the same. 0 is no ticket.
  void Cancel(uint64_t ticket);
  // A handler that makes a step of `step(result)`.
  template <class R, class Step>
  [[nodiscard]] Handler<R> Then(Step step) {
    return [self = shared_from_this(), step = std::move(step)](R result) mutable {
      self->Post([next = std::move(step), ended = std::move(result)]() mutable { next(ended); });
    };
  }

  // On the loop. While the caller waits until `end`, requests time out then, but not within a
  // second. Unset: they take the client's default.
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
  // Null: there is none, and the calling thread is through.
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
