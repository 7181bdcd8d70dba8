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

// An Executor with its own thread. The loop swaps out the whole task queue at once, so many tasks
// cost it one lock. Post wakes the thread only if it sleeps, and PostAt only if it would sleep past
// the timer. Timers share the lock, which the loop takes for them only when one is due.
//
// Tasks run in the order of Post. Due timers run at least every kTasksBetweenTimers tasks.
//
// If a LentThread posts to a sleeping kTakingVisits loop, it "visits" instead of waking the loop:
// after its current task it runs the loop's tasks itself, still one at a time and in order. The
// loop's own thread takes over if work remains after kVisitRounds rounds, or if it wakes for a
// timer before the visitor arrives, which may be blocked on a disk. Visits pay off only for loops
// with short, non-blocking tasks.
//
// Sleeps use CLOCK_MONOTONIC while `when` is boot time, so after a suspend a timer may be up to a
// second late, but never early.
//
// Owned by main() or a test, which destroys it after everything that runs on it. Stop() and the
// destructor must not be called from the loop itself.
class EventLoop final : public Executor {
 public:
  enum class Kind : uint8_t {
    kPlain,
    kLending,       // its thread visits other loops between its tasks
    kTakingVisits,  // lent threads may run its tasks
    kOnDemand,      // like kLending, but its thread starts with its first task or timer
  };

  // Starts a thread called `name`, of which 15 characters are shown. `clock` outlives the loop.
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
  // False for a kOnDemand loop that has had no work yet, and once the loop is stopping.
  [[nodiscard]] bool HasThread() const;

  // Runs what was posted before, drops timers and later tasks, and joins the thread. Any thread but
  // the loop's; a second call does nothing.
  void Stop();

  // Runs the queued tasks on the calling thread, unless another thread has done so meanwhile.
  // LentThread calls this once per LentThread::Add.
  void Visit() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Whether the sleeping loop is, or will be, run by another thread.
  enum class Visitor : uint8_t { kNone, kPromised, kAtWork };

  static constexpr size_t kTasksBetweenTimers = 64;
  static constexpr int kVisitRounds = 4;

  // Does nothing if the thread is there.
  void StartThread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Run();
  // Returns false if the visit is no longer needed.
  bool BeginVisit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits for work and takes it. False when the loop has stopped and nothing is left.
  bool TakeWork() ABSL_LOCKS_EXCLUDED(mutex_);
  void RunTasks();
  void RunTask(Task& task);
  void RunDueTimers() ABSL_LOCKS_EXCLUDED(mutex_);

  const std::string name_;
  const Clock* const clock_;
  const Kind kind_;
  std::atomic<size_t> queue_length_{0};
  // No timer is due before this. The loop reads it without the lock.
  std::atomic<MonotonicTime> next_due_{MonotonicTime::max()};

  mutable Mutex mutex_;
  CondVar wake_;
  bool sleeping_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime wakes_at_ ABSL_GUARDED_BY(mutex_);  // while it sleeps
  Visitor visitor_ ABSL_GUARDED_BY(mutex_) = Visitor::kNone;
  const LentThread* promised_by_ ABSL_GUARDED_BY(mutex_) = nullptr;  // the latest visitor
  // Promised visits, needed or not. The loop must stay alive until all have happened.
  size_t visits_ahead_ ABSL_GUARDED_BY(mutex_) = 0;
  bool awaits_visitor_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Task> queue_ ABSL_GUARDED_BY(mutex_);
  TimerTable timers_ ABSL_GUARDED_BY(mutex_);

  // Used only by the thread that is running the loop: its own, or a visitor.
  std::vector<Task> running_;

  std::thread thread_;  // set under the lock, and not after stopping_
};

}  // namespace quorate

#endif  // COMMON_EVENT_LOOP_H_
