// An Executor on a thread of its own.
#ifndef COMMON_EVENT_LOOP_H_
#define COMMON_EVENT_LOOP_H_

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "common/executor.h"
#include "common/mutex.h"
#include "common/timer_table.h"

namespace quorate {

class LentThread;

// Posted tasks wait in a vector that the loop swaps out whole, so a burst of them costs the loop
// one lock; a poster wakes the thread only when it sleeps, and who sets a timer only when it would
// sleep past it. Timers are under the same lock, which the loop takes for them only when one is
// due.
//
// Order: tasks run in the order of Post. A timer that is due runs before tasks posted after it fell
// due, as seen in batches of at most kTasksBetweenTimers tasks.
//
// A loop that takes visits is run by whoever posts to it while its own thread sleeps, if that
// thread is a LentThread: then its tasks run there as soon as the present one has ended, still one
// at a time and in order. Its own thread takes over when a visitor has run kVisitRounds rounds and
// there is more, and when it wakes for a timer before a promised visitor has come: that one may be
// waiting for a disk. For loops whose tasks are short; for those that block there is nothing to
// gain.
//
// Sleeping counts on CLOCK_MONOTONIC while `when` is in boot time: after a suspend a timer may be
// late by a second, never early.
//
// Owned by main() or a test, which destroys it after all that live on it. Stop() and the destructor
// must not be called from the loop itself.
class EventLoop final : public Executor {
 public:
  enum class Kind : uint8_t {
    kPlain,
    kLending,       // its thread visits other loops between its tasks
    kTakingVisits,  // see above
  };

  // `name` is the thread's (15 characters are shown). `clock` outlives the loop. The thread starts
  // at once.
  EventLoop(std::string name, const Clock* clock, Kind kind = Kind::kPlain);
  ~EventLoop() override;
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  bool Post(Task task) override;
  TimerId PostAt(MonotonicTime when, Task task) override;
  bool Cancel(TimerId timer) override;
  [[nodiscard]] size_t QueueLength() const override {
    return queue_length_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] bool IsCurrent() const override;

  // Runs what was posted before, drops timers and later tasks, and joins the thread. Any thread but
  // the loop's; a second call does nothing.
  void Stop();

  // For LentThread, once for each time that it was told of the loop: runs what is there on the
  // calling thread, unless others have done so meanwhile.
  void Visit() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Whether the sleeping loop is, or will be, run by another thread.
  enum class Visitor : uint8_t { kNone, kPromised, kAtWork };

  static constexpr size_t kTasksBetweenTimers = 64;
  static constexpr int kVisitRounds = 4;

  void Run();
  // False: nobody is wanted any more.
  bool BeginVisit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits for work and takes it. False when the loop has stopped and nothing is left.
  bool TakeWork() ABSL_LOCKS_EXCLUDED(mutex_);
  void RunTasks();
  void RunTask(Task& task);
  void RunDueTimers() ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  const Kind kind_;
  std::atomic<size_t> queue_length_{0};
  // No timer is due before: what the loop looks at without the lock.
  std::atomic<MonotonicTime> next_due_{MonotonicTime::max()};

  mutable Mutex mutex_;
  CondVar wake_;
  bool sleeping_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime wakes_at_ ABSL_GUARDED_BY(mutex_);  // while it sleeps
  Visitor visitor_ ABSL_GUARDED_BY(mutex_) = Visitor::kNone;
  const LentThread* promised_by_ ABSL_GUARDED_BY(mutex_) = nullptr;  // the last one to promise
  // Visits to come, wanted or not: the loop lives until then.
  size_t visits_ahead_ ABSL_GUARDED_BY(mutex_) = 0;
  bool awaits_visitor_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Task> queue_ ABSL_GUARDED_BY(mutex_);
  TimerTable timers_ ABSL_GUARDED_BY(mutex_);

  // The loop's own: of its thread, or of the visitor.
  std::vector<Task> running_;

  std::thread thread_;
};

}  // namespace quorate

#endif  // COMMON_EVENT_LOOP_H_
