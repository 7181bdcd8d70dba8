#ifndef CLIENT_SRC_CALLS_RETRY_BUDGET_H_
#define CLIENT_SRC_CALLS_RETRY_BUDGET_H_

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

// Spaces out the retries that follow a node's refusal for overload, which would otherwise keep it
// overloaded. For each keyspace the client may send 200 such retries or 32 MiB a second, and one
// more for each call that succeeds. The budget only delays retries, and never ends a call.
//
// Each client has one. Thread-safe.
class RetryBudget {
 public:
  // Returns how long the retry should wait at least. That is at most half of the call's time.
  [[nodiscard]] Duration Take(const std::string& keyspace, size_t bytes, MonotonicTime now,
                              MonotonicTime deadline) {
    const MutexLock lock(&mutex_);
    MonotonicTime& until = spent_until_.try_emplace(keyspace, now).first->second;
    const Duration owed = std::max(until, now) - now;
    until = now + std::min(owed + CostOf(bytes), kBurst + kDelayMax);
    is_in_use_ = true;
    return std::min(owed - kBurst, (deadline - now) / 2);
  }

  void NoteSuccess(const std::string& keyspace, size_t bytes, const Clock& clock) {
    if (!is_in_use_.load(std::memory_order_relaxed)) {
      return;
    }
    const MutexLock lock(&mutex_);
    if (const auto found = spent_until_.find(keyspace); found != spent_until_.end()) {
      found->second -= CostOf(bytes);
    }
    std::erase_if(spent_until_,
                  [now = clock.Now()](const auto& each) { return each.second <= now; });
    is_in_use_ = !spent_until_.empty();
  }

 private:
  static constexpr Duration kBurst = std::chrono::milliseconds(500);
  static constexpr Duration kDelayMax = std::chrono::seconds(4);

  static Duration CostOf(size_t bytes) { return std::chrono::milliseconds(5 + (bytes >> 15)); }

  std::atomic<bool> is_in_use_ = false;
  Mutex mutex_;
  std::map<std::string, MonotonicTime, std::less<>> spent_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_RETRY_BUDGET_H_
