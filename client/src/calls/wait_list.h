// Holds operations that wait for a backoff or for a refresh of the cluster state.
#ifndef CLIENT_SRC_CALLS_WAIT_LIST_H_
#define CLIENT_SRC_CALLS_WAIT_LIST_H_

#include <cstdint>
#include <map>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

// Each parked continuation runs exactly once: on the first Wake with its ticket, on its timer, or
// on Close. Closing the client thus loses no operation. Waking cancels the timer, which may be an
// hour away. Each client has one, also kept alive by its timers. It is thread-safe; continuations
// run on the waking thread, or on the executor for a timer.
class WaitList : public std::enable_shared_from_this<WaitList> {
 public:
  using Continuation = absl::AnyInvocable<void(absl::Status)>;

  // `executor` must outlive the last Wake and the last timer.
  explicit WaitList(Executor* executor) : executor_(executor) {}

  // Schedules `continuation(late)` for `when`, and returns its ticket. After Close it drops the
  // continuation and returns 0, and the caller must finish by itself.
  [[nodiscard]] uint64_t Park(MonotonicTime when, Continuation continuation,
                              absl::Status late = absl::OkStatus());
  // Does nothing when it has run already.
  void Wake(uint64_t ticket, absl::Status status);
  // Wakes all with CANCELLED; nothing can be parked afterwards.
  void Close();

 private:
  struct Parked {
    Continuation continuation;
    TimerId timer = 0;
  };

  Executor* const executor_;
  Mutex mutex_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t last_ticket_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Parked> parked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_WAIT_LIST_H_
