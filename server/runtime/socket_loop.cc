#include "server/runtime/socket_loop.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "common/burst.h"
#include "common/check.h"
#include "common/lent_thread.h"

namespace quorate {

SocketLoop::SocketLoop(std::string name, const Clock* clock, Ready ready)
    : clock_(clock),
      ready_(std::move(ready)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(new int(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), [](const int* descriptor) {
        close(*descriptor);
        delete descriptor;
      }) {
  // Each write is an edge, so the eventfd need never be read.
  QUORATE_CHECK(Watch(*wake_, 0, EPOLLIN | EPOLLET));
  thread_ = std::thread([this, name = std::move(name)] {
    pthread_setname_np(pthread_self(), name.c_str());
    while (RunPass()) {
    }
  });
}

SocketLoop::~SocketLoop() {
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
  }
  eventfd_write(*wake_, 1);
  thread_.join();
  close(epoll_);
}

bool SocketLoop::Watch(int descriptor, uint64_t key, uint32_t events) const {
  epoll_event event{};
  event.events = events;
  event.data.u64 = key;
  return epoll_ctl(epoll_, EPOLL_CTL_MOD, descriptor, &event) == 0 ||
         epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

bool SocketLoop::Post(Task task) {
  {
    const MutexLock lock(&mutex_);
    if (stopping_) {
      return false;
    }
    queue_.push_back(std::move(task));
    if (!std::exchange(sleeping_, false)) {
      return true;
    }
  }
  Wake();
  return true;
}

TimerId SocketLoop::PostAt(MonotonicTime when, Task task) {
  TimerId timer = 0;
  {
    const MutexLock lock(&mutex_);
    timer = timers_.Add(when, std::move(task));
    if (!std::exchange(sleeping_, false)) {
      return timer;
    }
  }
  Wake();
  return timer;
}

bool SocketLoop::Cancel(TimerId timer) {
  Task cancelled;  // destroyed after unlocking
  const MutexLock lock(&mutex_);
  cancelled = timers_.Take(timer);
  return cancelled != nullptr;
}

size_t SocketLoop::QueueLength() const {
  const MutexLock lock(&mutex_);
  return queue_.size();
}

bool SocketLoop::IsCurrent() const { return std::this_thread::get_id() == thread_.get_id(); }

void SocketLoop::Wake() {
  Burst::AtEnd([wake = wake_] { eventfd_write(*wake, 1); });
}

int SocketLoop::BeginSleep() {
  const MutexLock lock(&mutex_);
  sleeping_ = queue_.empty();
  if (!sleeping_ || timers_.size() == 0) {
    return sleeping_ ? -1 : 0;
  }
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(timers_.Earliest() - clock_->Now());
  return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 1000));
}

bool SocketLoop::RunPass() {
  std::array<epoll_event, 128> events;
  const int count = epoll_wait(epoll_, events.data(), events.size(), BeginSleep());
  {
    const MutexLock lock(&mutex_);
    sleeping_ = false;
  }
  const LentThread lent;
  const Burst burst;
  for (const epoll_event& event : std::span(events).first(std::max(count, 0))) {
    if (event.data.u64 != 0) {
      ready_(event.data.u64, event.events);
    }
  }
  bool is_last = false;
  {
    const MonotonicTime now = clock_->Now();
    const MutexLock lock(&mutex_);
    is_last = stopping_;
    running_.swap(queue_);
    while (Task due = timers_.TakeDue(now)) {
      running_.push_back(std::move(due));
    }
  }
  for (Task& task : running_) {
    std::exchange(task, nullptr)();
  }
  running_.clear();
  return !is_last;
}

}  // namespace quorate
