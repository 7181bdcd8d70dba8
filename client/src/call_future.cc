#include "quorate/call_future.h"

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/src/batch/batch_call.h"
#include "client/src/client_core.h"
#include "client/src/wait.h"
#include "common/mutex.h"

namespace quorate::client {
namespace {

bool CanWaitForCalls(const ClientCore& core) {
  return !core.IsOwnThread() && !core.IsClosingThread();
}

}  // namespace

template <class R>
struct CallFuture<R>::State {
  Mutex mutex;
  CondVar ended;
  std::optional<R> result ABSL_GUARDED_BY(mutex);
  std::vector<std::coroutine_handle<>> waiting ABSL_GUARDED_BY(mutex);
};

template <class R>
CallFuture<R>::CallFuture(std::shared_ptr<ClientCore> core, Outcome too_early, size_t operations)
    : core_(std::move(core)),
      too_early_(too_early),
      operations_(operations),
      state_(std::make_shared<State>()) {}

template <class R>
Handler<R> CallFuture<R>::handler() const {
  return [shared = state_](R result) {
    State& state = *shared;
    std::vector<std::coroutine_handle<>> waiting;
    {
      MutexLock lock(&state.mutex);
      state.result = std::move(result);
      waiting.swap(state.waiting);
    }
    state.ended.NotifyAll();
    for (const std::coroutine_handle<> coroutine : waiting) {
      coroutine.resume();
    }
  };
}

template <class R>
R CallFuture<R>::get() const {
  State& state = *state_;
  MutexLock lock(&state.mutex);
  if (!state.result && !CanWaitForCalls(*core_)) {
    auto early = CannotWait<R>(too_early_, "the call is still under way and must not be repeated");
    if constexpr (std::is_same_v<R, BatchResult>) {
      early = RefusedBatch(operations_, early);
    }
    return early;
  }
  while (!state.result) {
    state.ended.Wait(&state.mutex);
  }
  return *state.result;
}

template <class R>
bool CallFuture<R>::ready() const {
  State& state = *state_;
  MutexLock lock(&state.mutex);
  return state.result.has_value();
}

template <class R>
bool CallFuture<R>::wait_for(std::chrono::nanoseconds time) const {
  // No call takes that long, and the sum below does not overflow.
  constexpr Duration kWaitMax = std::chrono::hours(48);
  const MonotonicTime until = core_->Now() + std::clamp<Duration>(time, Duration::zero(), kWaitMax);
  State& state = *state_;
  MutexLock lock(&state.mutex);
  while (!state.result && CanWaitForCalls(*core_) &&
         state.ended.WaitFor(&state.mutex, until - core_->Now())) {
  }
  return state.result.has_value();
}

template <class R>
bool CallFuture<R>::await_suspend(std::coroutine_handle<> coroutine) const {
  // Once the lock is let go the coroutine may run to its end, and take this future with it.
  const std::shared_ptr<State> kept = state_;
  State& state = *kept;
  MutexLock lock(&state.mutex);
  if (state.result) {
    return false;
  }
  state.waiting.push_back(coroutine);
  return true;
}

template class CallFuture<GetResult>;
template class CallFuture<WriteResult>;
template class CallFuture<IncrementResult>;
template class CallFuture<BatchResult>;
template class CallFuture<ScanPage>;

}  // namespace quorate::client
