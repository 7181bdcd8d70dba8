// Turns an asynchronous call into a blocking one.
#ifndef CLIENT_SRC_WAIT_H_
#define CLIENT_SRC_WAIT_H_

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/src/client_core.h"
#include "common/mutex.h"
#include "quorate/result.h"

namespace quorate::client {

// Builds the error for a handler that tries to block on its own thread.
template <class R>
R CannotWait(Outcome outcome, std::string_view what) {
  R result;
  result.status = absl::FailedPreconditionError(
      "a handler cannot wait for its own client, and " + std::string(what) +
      ": use the form of the call that takes a handler, or co_await its future");
  result.outcome = outcome;
  result.reason = Reason::kRefused;
  return result;
}

// Starts a call with the handler it is given and blocks until the handler ran.
template <class R, class StartFunction>
R Wait(StartFunction start) {
  Mutex mutex;
  CondVar done;
  std::optional<R> result;
  start(Handler<R>([&](R value) {
    MutexLock lock(&mutex);
    result = std::move(value);
    // With the lock held: the waiter's stack is gone as soon as it sees the result.
    done.NotifyOne();
  }));
  MutexLock lock(&mutex);
  while (!result) {
    done.Wait(&mutex);
  }
  return *std::move(result);
}

// Like the above, but refuses to start the call if waiting for it would deadlock `core`.
template <class R, class StartFunction>
R Wait(const ClientCore& core, StartFunction start) {
  return core.IsOwnThread() ? CannotWait<R>(Outcome::kNotDone, "nothing was sent")
                            : Wait<R>(std::move(start));
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_WAIT_H_
