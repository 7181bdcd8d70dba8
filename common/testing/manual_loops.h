// Virtual time, and event loops that run when a test says so: for all tests but those that want the
// simulator's faults (tests/sim) or real threads.
#ifndef COMMON_TESTING_MANUAL_LOOPS_H_
#define COMMON_TESTING_MANUAL_LOOPS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "common/executor.h"

namespace quorate {

class ManualLoop;

// The time of a test, and what its loops have to do, in one order: by time, then by order of
// posting. The test owns it and its loops, and all run on the test's thread. The clock stands while
// a task runs, and never goes back.
class ManualScheduler final : public Clock {
 public:
  [[nodiscard]] MonotonicTime Now() const override { return now_; }
  [[nodiscard]] WallMicros WallNow() const override {
    return wall_offset_us +
           std::chrono::duration_cast<std::chrono::microseconds>(now_.time_since_epoch()).count();
  }

  // Tasks and timers that wait.
  [[nodiscard]] size_t waiting() const { return events_.size(); }
  // Turns the clock on to the next task or timer and runs it. False when nothing is left to run.
  bool RunOne();
  // The same for what is due by now: the clock stands. False when nothing is due.
  bool RunOneDue() { return !events_.empty() && events_.begin()->first.first <= now_ && RunOne(); }
  void RunDue() { RunFor(Duration::zero()); }
  void RunFor(Duration duration);
  // Runs until `done` or until that much virtual time has passed. True: done.
  template <class Done>
  bool RunUntil(Done done, Duration most = std::chrono::seconds(60)) {
    const MonotonicTime end = now_ + most;
    while (!done()) {
      if (events_.empty() || events_.begin()->first.first > end) {
        now_ = std::max(now_, end);  // a task may have run others for longer
        return done();
      }
      RunOne();
    }
    return true;
  }

  WallMicros wall_offset_us = 1'700'000'000'000'000;

 private:
  friend class ManualLoop;
  using Key = std::pair<MonotonicTime, uint64_t>;
  struct Event {
    ManualLoop* loop;
    Task task;
  };

  uint64_t Add(ManualLoop* loop, MonotonicTime when, Task task);

  MonotonicTime now_{std::chrono::hours(1)};
  uint64_t last_number_ = 0;
  std::map<Key, Event> events_;
  ManualLoop* current_ = nullptr;
};

// Lives as long as its scheduler runs.
class ManualLoop final : public Executor {
 public:
  explicit ManualLoop(ManualScheduler* scheduler) : scheduler_(scheduler) {}

  bool Post(Task task) override;
  TimerId PostAt(MonotonicTime when, Task task) override;
  bool Cancel(TimerId timer) override;
  [[nodiscard]] size_t QueueLength() const override { return 0; }
  [[nodiscard]] bool IsCurrent() const override { return scheduler_->current_ == this; }

  // A paused loop keeps its tasks until it goes on: a hung disk, a stopped process.
  void Pause() { paused_ = true; }
  void Resume();
  // Drops all tasks, present and future.
  void Kill();

 private:
  friend class ManualScheduler;

  ManualScheduler* const scheduler_;
  bool paused_ = false;
  bool dead_ = false;
  std::vector<Task> held_;
};

}  // namespace quorate

#endif  // COMMON_TESTING_MANUAL_LOOPS_H_
