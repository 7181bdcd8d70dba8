#include "common/event_loop.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/lent_thread.h"

namespace quorate {
namespace {

thread_local const EventLoop* t_current_loop = nullptr;

constexpr size_t kThreadNameMax = 15;  // pthread_setname_np refuses longer ones
// A sleep for a timer rereads the clock this often, because boot time advances during a suspend.
constexpr Duration kSleepMax = std::chrono::seconds(1);

}  // namespace

EventLoop::EventLoop(std::string name, const Clock* clock, Kind kind)
    : name_(std::move(name)), clock_(clock), kind_(kind) {
  if (kind != Kind::kOnDemand) {
    MutexLock lock(&mutex_);
    StartThread();
  }
}

void EventLoop::StartThread() {
  if (!thread_.joinable()) {
    thread_ = std::thread([this] {
      pthread_setname_np(pthread_self(), name_.substr(0, kThreadNameMax).c_str());
      Run();
    });
  }
}

EventLoop::~EventLoop() { Stop(); }

bool EventLoop::IsCurrent() const { return t_current_loop == this; }

bool EventLoop::HasThread() const {
  MutexLock lock(&mutex_);
  return !stopping_ && thread_.joinable();
}

bool EventLoop::Post(Task task) {
  LentThread* const lent = kind_ == Kind::kTakingVisits ? LentThread::Current() : nullptr;
  {
    MutexLock lock(&mutex_);
    if (stopping_) {
      return false;
    }
    StartThread();
    queue_length_.fetch_add(1, std::memory_order_relaxed);
    queue_.push_back(std::move(task));
    // The thread that runs the loop rechecks the queue under the lock before it stops.
    if (!sleeping_ || visitor_ == Visitor::kAtWork) {
      return true;
    }
    if (visitor_ == Visitor::kPromised && (lent == nullptr || lent == promised_by_)) {
      return true;
    }
    if (lent == nullptr) {
      // The waker clears this, so that other posters do not wake the thread again before it runs.
      sleeping_ = false;
    } else {
      // Promise a visit even if another thread has, since that one may be blocked. The first wins.
      visitor_ = Visitor::kPromised;
      promised_by_ = lent;
      ++visits_ahead_;
    }
  }
  if (lent != nullptr) {
    lent->Add(this);
  } else {
    wake_.NotifyOne();
  }
  return true;
}

TimerId EventLoop::PostAt(MonotonicTime when, Task task) {
  TimerId timer = 0;
  {
    MutexLock lock(&mutex_);
    if (stopping_) {
      return timer;
    }
    StartThread();
    timer = timers_.Add(when, std::move(task));
    next_due_.store(timers_.Earliest(), std::memory_order_relaxed);
    // A visitor checks the timers when it leaves.
    if (!sleeping_ || visitor_ != Visitor::kNone || when >= wakes_at_) {
      return timer;
    }
    sleeping_ = false;
  }
  wake_.NotifyOne();
  return timer;
}

bool EventLoop::Cancel(TimerId timer) {
  // Destroyed after unlocking, because the destructors of its captures may post or cancel.
  Task cancelled;
  {
    MutexLock lock(&mutex_);
    cancelled = timers_.Take(timer);
  }
  return cancelled != nullptr;
}

void EventLoop::Stop() {
  QUORATE_CHECK(!IsCurrent());
  {
    MutexLock lock(&mutex_);
    if (stopping_) {
      return;
    }
    stopping_ = true;
    sleeping_ = false;
  }
  wake_.NotifyOne();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void EventLoop::Run() {
  t_current_loop = this;
  while (TakeWork()) {
    RunDueTimers();
    RunTasks();
  }
  // Destroys the dropped timers' captures on their own loop. Declared before the lock, so that this
  // happens after unlocking.
  TimerTable dropped;
  MutexLock lock(&mutex_);
  std::swap(dropped, timers_);
}

bool EventLoop::TakeWork() {
  MutexLock lock(&mutex_);
  while (true) {
    if (visitor_ == Visitor::kAtWork || (stopping_ && queue_.empty() && visits_ahead_ > 0)) {
      awaits_visitor_ = true;
      wake_.Wait(&mutex_);
      awaits_visitor_ = false;
      continue;
    }
    visitor_ = Visitor::kNone;  // a promised visitor that has not arrived is too late
    if (!queue_.empty()) {
      running_.swap(queue_);
      return true;
    }
    if (stopping_) {
      return false;
    }
    wakes_at_ = timers_.Earliest();
    if (wakes_at_ == MonotonicTime::max()) {
      sleeping_ = true;
      wake_.Wait(&mutex_);
    } else {
      const Duration left = wakes_at_ - clock_->Now();
      if (left <= Duration::zero()) {
        return true;
      }
      sleeping_ = true;
      wake_.WaitFor(&mutex_, std::min<Duration>(left, kSleepMax));
    }
    sleeping_ = false;
  }
}

bool EventLoop::BeginVisit() {
  --visits_ahead_;
  if (visitor_ != Visitor::kPromised) {
    if (awaits_visitor_) {
      wake_.NotifyOne();  // under the lock: after unlocking, the loop may be destroyed
    }
    return false;
  }
  visitor_ = Visitor::kAtWork;
  return true;
}

void EventLoop::Visit() {
  const EventLoop* const host = std::exchange(t_current_loop, this);
  for (int round = 0;; ++round) {
    {
      MutexLock lock(&mutex_);
      if (round == 0 && !BeginVisit()) {
        break;
      }
      if (queue_.empty() || round == kVisitRounds) {
        visitor_ = Visitor::kNone;
        if (!queue_.empty() || stopping_ || awaits_visitor_ || timers_.Earliest() < wakes_at_) {
          sleeping_ = false;
          wake_.NotifyOne();  // under the lock, as above
        }
        break;
      }
      running_.swap(queue_);
    }
    RunDueTimers();
    RunTasks();
  }
  t_current_loop = host;
}

void EventLoop::RunTasks() {
  size_t since_timers = 0;
  for (Task& task : running_) {
    queue_length_.fetch_sub(1, std::memory_order_relaxed);
    // One scope per task, so that the loops it posts to need not wait for the later tasks.
    if (kind_ == Kind::kLending || kind_ == Kind::kOnDemand) {
      const LentThread lent;
      RunTask(task);
    } else {
      RunTask(task);
    }
    if (++since_timers == kTasksBetweenTimers) {
      since_timers = 0;
      RunDueTimers();
    }
  }
  running_.clear();
}

// Moves the task out, so that its captures are destroyed now and not at the end of the batch.
void EventLoop::RunTask(Task& task) {
  Task running = std::move(task);
  running();
}

void EventLoop::RunDueTimers() {
  // This may miss a timer that another thread is setting. TakeWork rechecks under the lock before
  // the loop sleeps.
  if (next_due_.load(std::memory_order_relaxed) == MonotonicTime::max()) {
    return;
  }
  // Reads the clock once, so that timers which keep setting timers for "now" cannot starve tasks.
  const MonotonicTime now = clock_->Now();
  while (next_due_.load(std::memory_order_relaxed) <= now) {
    Task task;
    {
      MutexLock lock(&mutex_);
      task = timers_.TakeDue(now);
      next_due_.store(timers_.Earliest(), std::memory_order_relaxed);
    }
    if (task) {
      task();
    }
  }
}

}  // namespace quorate
