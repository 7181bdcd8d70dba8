#ifndef SERVER_EXCHANGE_PENDING_RPCS_H_
#define SERVER_EXCHANGE_PENDING_RPCS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "common/callback.h"
#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Holds the callbacks of unanswered calls by number, and runs each at most once. Thread-safe. A
// callback runs on the thread that ends its call or on the control loop, and must not block.
template <class Response, class Done = Callback<Response>>
class PendingRpcs {
 public:
  // This only stops a runaway, since callers limit their own memory. It allows for a call to each
  // owner from every request that a node admits.
  static constexpr size_t kOpenMax = size_t{1} << 18;

  // `control` must outlive this object and run none of its timers afterwards. Numbers count up from
  // `first`, which must differ at each start so that replies to an earlier run match nothing.
  PendingRpcs(Executor* control, uint64_t first) : control_(control), last_(first) {}

  // Opens a call that fails with DEADLINE_EXCEEDED at `until`, and returns its number. If kOpenMax
  // calls are open, fails it at once with RESOURCE_EXHAUSTED and returns nullopt.
  std::optional<uint64_t> Open(MonotonicTime until, Done done) {
    const std::optional<uint64_t> number = Insert(done, kOpenMax);
    if (!number) {
      done(absl::ResourceExhaustedError("too many requests to other nodes are pending"));
      return std::nullopt;
    }
    SetTimer(*number, until, [this, expired = *number] {
      End(expired, absl::DeadlineExceededError("no answer from the node that was asked"));
    });
    return number;
  }
  // Opens a call without a deadline or a limit, for a caller that enforces its own.
  uint64_t OpenUnbounded(Done done) { return *Insert(done, SIZE_MAX); }

  // Runs `task` at `when`. Ending the call cancels the timer that was set last.
  void SetTimer(uint64_t number, MonotonicTime when, Task task) {
    const TimerId timer = control_->PostAt(when, std::move(task));
    if (!Visit(number, [timer](Entry& entry) { entry.timer = timer; })) {
      control_->Cancel(timer);
    }
  }
  // Passes the call's entry to `visit` under the lock. Returns false if the call is not open.
  bool Visit(uint64_t number, auto visit) {
    const MutexLock lock(&mutex_);
    const auto found = open_.find(number);
    if (found != open_.end()) {
      visit(found->second);
    }
    return found != open_.end();
  }

  // End runs the callback and Cancel drops it. Both ignore a call that is not open.
  void End(uint64_t number, auto&& result) {
    if (const auto ended = Extract(number)) {
      ended.mapped().done(std::forward<decltype(result)>(result));
    }
  }
  void Cancel(uint64_t number) { Extract(number); }

 private:
  struct Entry {
    Done done;
    std::optional<TimerId> timer{};
  };
  using Entries = std::map<uint64_t, Entry>;

  std::optional<uint64_t> Insert(Done& done, size_t open_max) {
    const MutexLock lock(&mutex_);
    if (open_.size() >= open_max) {
      return std::nullopt;
    }
    open_.emplace(++last_, Entry{.done = std::move(done)});
    return last_;
  }
  typename Entries::node_type Extract(uint64_t number) {
    typename Entries::node_type entry;
    {
      const MutexLock lock(&mutex_);
      entry = open_.extract(number);
    }
    if (entry && entry.mapped().timer) {
      control_->Cancel(*entry.mapped().timer);
    }
    return entry;
  }

  Executor* const control_;
  Mutex mutex_;
  uint64_t last_ ABSL_GUARDED_BY(mutex_);
  Entries open_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_PENDING_RPCS_H_
