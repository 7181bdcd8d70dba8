#include "client/src/lock/lock_loop.h"

namespace quorate::client {

uint64_t LockLoop::At(MonotonicTime when, Task step) {
  // Shared, since what cannot be parked is dropped.
  const auto shared = std::make_shared<Task>(std::move(step));
  const uint64_t ticket =
      parts_->wait_list->Park(when, [self = shared_from_this(), shared](const absl::Status& woken) {
        if (!absl::IsAborted(woken)) {
          self->Run(std::move(*shared));
        }
      });
  if (ticket == 0) {
    shared_from_this()->Run(std::move(*shared));
  }
  return ticket;
}

void LockLoop::Cancel(uint64_t ticket) { parts_->wait_list->Wake(ticket, absl::AbortedError("")); }

bool LockLoop::IsCurrent() const {
  MutexLock lock(&mutex_);
  return runner_ == std::this_thread::get_id();
}

void LockLoop::Run(Task step) {
  {
    MutexLock lock(&mutex_);
    steps_.push_back(std::move(step));
    if (runner_ != std::thread::id()) {
      return;
    }
    runner_ = std::this_thread::get_id();
  }
  while (Task next = NextStep()) {
    next();
  }
}

Task LockLoop::NextStep() {
  MutexLock lock(&mutex_);
  if (steps_.empty()) {
    runner_ = std::thread::id();
    return nullptr;
  }
  Task next = std::move(steps_.front());
  steps_.pop_front();
  return next;
}

}  // namespace quorate::client
