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

// Made by Keyspace. The call goes on whether or not anybody keeps this, and ends within its timeout
// or with its Client. Copies are the same future. Any thread.
template <class R>
class CallFuture {
 public:
  // Waits for the end of the call, and gives a copy of its result. A handler cannot wait: there a
  // result that has not come yet is kRefused, kUnknown for what may write and else kNotDone, and
  // can still be had later. Do not repeat the call upon that: it goes on, and this kUnknown has no
  // request_id, so a write would be applied twice.
  [[nodiscard]] R get() const;
  [[nodiscard]] bool ready() const;
  // As ready(), after at most so long; in a handler at once.
  [[nodiscard]] bool wait_for(std::chrono::nanoseconds time) const;

  // For co_await, in coroutines of any type. One that had to wait goes on as the call's handler,
  // under the rules of Handler, and must not be destroyed until then.
  [[nodiscard]] bool await_ready() const { return ready(); }
  [[nodiscard]] bool await_suspend(std::coroutine_handle<> coroutine) const;
  [[nodiscard]] R await_resume() const { return get(); }

 private:
  friend class Keyspace;
  struct State;

  // `too_early`: what get() gives where it cannot wait; of a batch, for so many `operations`.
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
