// The result of a call that is under way.
//
//   auto a = keyspace.GetFuture("a"), b = keyspace.GetFuture("b");  // both are on their way
//   Use(a.get(), b.get());
//   const GetResult c = co_await keyspace.GetFuture("c");           // in a coroutine
#ifndef QUORATE_CALL_FUTURE_H_
#define QUORATE_CALL_FUTURE_H_

#include <chrono>
#include <coroutine>
#include <cstddef>
#include <memory>

#include "quorate/batch.h"
#include "quorate/result.h"

namespace quorate::client {

class ClientCore;
class Keyspace;

// Created by Keyspace. The call continues even if the future is destroyed, and ends by its timeout
// or when its Client is destroyed. Copies share one result. Thread-safe.
template <class R>
class CallFuture {
 public:
  // Blocks until the call completes, and returns a copy of its result. Inside a handler it cannot
  // block: a pending call yields kRefused (kUnknown if it may write, else kNotDone), and the real
  // result is available later. Do not retry then: the call is still running, and this kUnknown has
  // no request_id, so a write would be applied twice.
  [[nodiscard]] R get() const;
  [[nodiscard]] bool ready() const;
  // Waits up to `time`, then returns ready(). Inside a handler it does not wait.
  [[nodiscard]] bool wait_for(std::chrono::nanoseconds time) const;

  // Any coroutine type can co_await a future. A suspended coroutine resumes as the call's handler,
  // under the rules of Handler, and must not be destroyed before that.
  [[nodiscard]] bool await_ready() const { return ready(); }
  [[nodiscard]] bool await_suspend(std::coroutine_handle<> coroutine) const;
  [[nodiscard]] R await_resume() const { return get(); }

 private:
  friend class Keyspace;
  struct State;

  // `too_early` is get()'s outcome when it cannot block. `operations` is the size of a batch.
  CallFuture(std::shared_ptr<ClientCore> core, Outcome too_early, size_t operations = 0);
  [[nodiscard]] Handler<R> handler() const;

  std::shared_ptr<ClientCore> core_;
  Outcome too_early_;
  size_t operations_;
  std::shared_ptr<State> state_;
};

extern template class CallFuture<GetResult>;
extern template class CallFuture<WriteResult>;
extern template class CallFuture<IncrementResult>;
extern template class CallFuture<BatchResult>;
extern template class CallFuture<ScanPage>;

}  // namespace quorate::client

#endif  // QUORATE_CALL_FUTURE_H_
