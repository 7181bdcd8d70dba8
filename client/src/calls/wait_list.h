// Where operations wait for a moment, or for a refresh of the cluster state.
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

// Each parked continuation runs exactly once: by the first Wake with its ticket, by its time or by
// Close. So closing the client loses no operation, and what is woken leaves no timer until a time
// that may be an hour away. One per client, held by its timers too. Any thread; continuations run
// on the waking one, the executor's when it is time.
class WaitList : public std::enable_shared_from_this<WaitList> {
 public:
  using Continuation = absl::AnyInvocable<void(absl::Status)>;

  // Outlives the last Wake and the last timer.
  explicit WaitList(Executor* executor) : executor_(executor) {}

  // Wakes it at `when` with `late`. 0: closed; the continuation was dropped and the caller goes on
  // by itself.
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
