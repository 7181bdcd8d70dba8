#ifndef COMMON_PERIODIC_TASK_H_
#define COMMON_PERIODIC_TASK_H_

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "common/executor.h"

namespace quorate {

// Runs a task repeatedly on an event loop. Make it a member of the object that the task uses.
//
// Stop and the destructor do not touch the loop, so either may be destroyed first: a pending timer
// then does nothing. They do not wait for a run in progress, so destroy the owner on the loop, or
// once the loop runs no more of its tasks.
class PeriodicTask {
 public:
  // The time of the next run, or nullopt to pause until the next start.
  using NextRun = std::optional<MonotonicTime>;

  PeriodicTask() = default;
  PeriodicTask(const PeriodicTask&) = delete;
  PeriodicTask& operator=(const PeriodicTask&) = delete;
  ~PeriodicTask() { Stop(); }

  // Runs `task` before returning, and then `interval` after the end of each run. Call it on the
  // loop. It does nothing if a task is already scheduled.
  void Start(Executor* loop, const Clock* clock, Duration interval, Task task) {
    if (!std::exchange(state_->scheduled, true)) {
      Run(state_, loop, [clock, interval, task = std::move(task)]() mutable -> NextRun {
        task();
        return clock->Now() + interval;
      });
    }
  }

  // Runs `step` at `first`, and then at the time that it returns. Calls after the first must come
  // from the loop, and do nothing if a task is already scheduled. `Loop` needs only PostAt.
  template <class Loop>
  void StartAt(Loop* loop, MonotonicTime first, absl::AnyInvocable<NextRun()> step) {
    if (!std::exchange(state_->scheduled, true)) {
      Schedule(state_, loop, first, std::move(step));
    }
  }

  // Prevents all further runs, even after another start. Any thread.
  void Stop() { state_->stopped = true; }

 private:
  using Step = absl::AnyInvocable<NextRun()>;
  // Shared with the pending timer.
  struct State {
    std::atomic<bool> stopped = false;
    bool scheduled = false;  // also true during a run
  };

  template <class Loop>
  static void Schedule(std::shared_ptr<State> state, Loop* loop, MonotonicTime when, Step step) {
    loop->PostAt(when, [state = std::move(state), loop, step = std::move(step)]() mutable {
      Run(std::move(state), loop, std::move(step));
    });
  }

  template <class Loop>
  static void Run(std::shared_ptr<State> state, Loop* loop, Step step) {
    if (const NextRun next = state->stopped ? std::nullopt : step()) {
      Schedule(std::move(state), loop, *next, std::move(step));
    } else {
      state->scheduled = false;
    }
  }

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace quorate

#endif  // COMMON_PERIODIC_TASK_H_
