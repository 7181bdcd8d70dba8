#ifndef SERVER_RUNTIME_SPARE_POLLERS_H_
#define SERVER_RUNTIME_SPARE_POLLERS_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <deque>
#include <functional>
#include <thread>

#include "common/mutex.h"

namespace quorate {

// Threads that help gRPC's pollers while large messages hold those up. gRPC reads a socket for as
// long as data keeps coming, and parses each message in one go, so an upload can take a poller for
// seconds. A watchdog notices that from the poller's processor time. Otherwise the spare threads
// sleep, since a second poller costs more than it gains
// (docs/decisions/0005-one-polling-thread.md).
//
// The GrpcCompletionLoop owns it. Thread-safe.
class SparePollers {
 public:
  // A poller is held up once it has used this much processor time without finishing an event.
  static constexpr std::chrono::milliseconds kHeldUpAfter{8};
  // The help ends at either limit. A flood of small requests can hold a poller up too, but is
  // served faster by one.
  static constexpr std::chrono::milliseconds kNeededFor{2000};
  static constexpr uint64_t kNeededForEvents = 1000;

  // Each of `threads` calls `poll` whenever it is needed. That must return soon after needed()
  // ends.
  SparePollers(size_t threads, std::function<void()> poll);
  // Calls Stop.
  ~SparePollers();
  SparePollers(const SparePollers&) = delete;
  SparePollers& operator=(const SparePollers&) = delete;

  // Watches the calling thread, which must increment the result for each event.
  std::atomic<uint64_t>* Watch();
  [[nodiscard]] bool needed() const { return needed_.load(std::memory_order_relaxed); }
  // Joins the threads. Idempotent.
  void Stop();

 private:
  struct Watched {
    clockid_t processor_clock{};
    std::atomic<uint64_t> events{0};  // since the watchdog's last look
    // These are as of that look.
    std::chrono::nanoseconds used{0};
    std::chrono::nanoseconds used_without_event{0};
  };

  void RunWatchdog();
  // Returns false after Stop.
  bool AwaitNeed();

  const size_t threads_;
  const std::function<void()> poll_;
  std::atomic<bool> needed_{false};
  Mutex mutex_;
  CondVar changed_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::deque<Watched> watched_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::thread> spares_;  // the watchdog starts them when they are first needed
  std::thread watchdog_;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_SPARE_POLLERS_H_
