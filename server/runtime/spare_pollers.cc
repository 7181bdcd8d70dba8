#include "server/runtime/spare_pollers.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

using std::chrono::nanoseconds;

constexpr nanoseconds kLookInterval = std::chrono::milliseconds(10);
// Wake-ups are the main cost of an idle node, whose pollers work for under a hundredth of the time.
constexpr nanoseconds kIdleLookInterval = std::chrono::milliseconds(200);
constexpr int kIdleParts = 100;

nanoseconds TimeOn(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

}  // namespace

SparePollers::SparePollers(size_t threads, std::function<void()> poll)
    : threads_(threads), poll_(std::move(poll)), watchdog_([this] { RunWatchdog(); }) {}

SparePollers::~SparePollers() { Stop(); }

void SparePollers::Stop() {
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(stopped_, true)) {
      return;
    }
    needed_ = false;
    changed_.NotifyAll();
  }
  watchdog_.join();
  for (std::thread& spare : spares_) {
    spare.join();
  }
}

std::atomic<uint64_t>* SparePollers::Watch() {
  clockid_t own{};
  pthread_getcpuclockid(pthread_self(), &own);
  const MutexLock lock(&mutex_);
  const auto known = std::ranges::find(watched_, own, &Watched::processor_clock);
  Watched& watched = known == watched_.end() ? watched_.emplace_back() : *known;
  watched.processor_clock = own;
  watched.used = TimeOn(own);
  return &watched.events;
}

bool SparePollers::AwaitNeed() {
  const MutexLock lock(&mutex_);
  while (!stopped_ && !needed_) {
    changed_.Wait(&mutex_);
  }
  return !stopped_;
}

void SparePollers::RunWatchdog() {
  pthread_setname_np(pthread_self(), "poll_watchdog");
  nanoseconds needed_until{0};
  uint64_t events_since_need = 0;
  nanoseconds activity{0};  // grows with the pollers' work, and runs down with time
  const MutexLock lock(&mutex_);
  while (!stopped_) {
    const nanoseconds now = TimeOn(CLOCK_MONOTONIC);
    for (Watched& each : watched_) {
      const nanoseconds used = TimeOn(each.processor_clock) - each.used;
      const uint64_t events = each.events.exchange(0, std::memory_order_relaxed);
      events_since_need += events;
      each.used += used;
      each.used_without_event = events == 0 ? each.used_without_event + used : nanoseconds(0);
      if (each.used_without_event >= kHeldUpAfter) {
        each.used_without_event = nanoseconds(0);
        needed_until = now + kNeededFor;
        events_since_need = 0;
      }
      activity += kIdleParts * used;
    }
    if (!needed_.exchange(now < needed_until && events_since_need < kNeededForEvents) && needed_) {
      while (spares_.size() < threads_) {
        spares_.emplace_back([this] {
          while (AwaitNeed()) {
            poll_();
          }
        });
      }
      changed_.NotifyAll();
    }
    const nanoseconds pause = activity > kIdleLookInterval ? kLookInterval : kIdleLookInterval;
    activity = std::clamp(activity - pause, nanoseconds(0), 2 * kIdleLookInterval);
    changed_.WaitFor(&mutex_, pause);
  }
}

}  // namespace quorate
