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
// Then a sleep with a timer ahead looks at the clock again, which goes on in a suspended machine.
constexpr Duration kSleepMax = std::chrono::seconds(1);

}  // namespace

EventLoop::EventLoop(std::string name, const Clock* clock, Kind kind) : clock_(clock), kind_(kind) {
  name.resize(std::min(name.size(), kThreadNameMax));
  thread_ = std::thread([this, thread_name = std::move(name)] {
    pthread_setname_np(pthread_self(), thread_name.c_str());
    Run();
  });
}

EventLoop::~EventLoop() { Stop(); }

bool EventLoop::IsCurrent() const { return t_current_loop == this; }

bool EventLoop::Post(Task task) {
  LentThread* const lent = kind_ == Kind::kTakingVisits ? LentThread::Current() : nullptr;
  {
    MutexLock lock(&mutex_);
    if (stopping_) {
      return false;
    }
    queue_length_.fetch_add(1, std::memory_order_relaxed);
    queue_.push_back(std::move(task));
    // Whoever runs the loop looks at the queue once more, under the lock, before it stops.
    if (!sleeping_ || visitor_ == Visitor::kAtWork) {
      return true;
    }
    if (visitor_ == Visitor::kPromised && (lent == nullptr || lent == promised_by_)) {
      return true;
    }
    if (lent == nullptr) {
      // By who wakes it, not by the woken thread: until that runs, others need not wake it again.
      sleeping_ = false;
    } else {
      // Whoever comes first: another one that has promised it may be held up.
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
    timer = timers_.Add(when, std::move(task));
    next_due_.store(timers_.Earliest(), std::memory_order_relaxed);
    // A visitor looks for them when it leaves.
    if (!sleeping_ || visitor_ != Visitor::kNone || when >= wakes_at_) {
      return timer;
    }
    sleeping_ = false;
  }
  wake_.NotifyOne();
  return timer;
}

bool EventLoop::Cancel(TimerId timer) {
  // Dies behind the lock: what it holds may post, or cancel, in turn.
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
  thread_.join();
}

void EventLoop::Run() {
  t_current_loop = this;
  while (TakeWork()) {
    RunDueTimers();
    RunTasks();
  }
  // What the dropped timers captured is destroyed here, on the loop that it belongs to.
  // Declared before the lock, hence destroyed behind it.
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
    visitor_ = Visitor::kNone;  // who has promised to come and has not by now is too late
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
      wake_.NotifyOne();  // under the lock: behind it the loop may be gone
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
    // For each task, not for all: whom it has posted to need not wait for those behind it.
    if (kind_ == Kind::kLending) {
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

// Moved out, so that what the task holds dies when it has run and not at the end of the batch.
void EventLoop::RunTask(Task& task) {
  Task running = std::move(task);
  running();
}

void EventLoop::RunDueTimers() {
  // One that another thread sets just now may be missed: TakeWork looks again, under the lock,
  // before the loop sleeps.
  if (next_due_.load(std::memory_order_relaxed) == MonotonicTime::max()) {
    return;
  }
  // One reading for the whole round: timers that set each other anew for "now" cannot starve tasks.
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
