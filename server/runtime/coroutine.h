// Coroutines for protocols of several steps (docs/decisions/0023-protocols-are-coroutines.md).
//
// A coroutine runs on the event loop of its CoroutineScope, and always resumes in a new task of
// that loop, so seeds replay and stacks stay flat. Any co_await may be its last: cancellation
// destroys its local variables there.
#ifndef SERVER_RUNTIME_COROUTINE_H_
#define SERVER_RUNTIME_COROUTINE_H_

#include <coroutine>
#include <cstddef>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "common/executor.h"
#include "common/status_macros.h"

// Awaits the operand. If that fails, the calling coroutine returns the error.
#define CO_TRY(...)                           \
  do {                                        \
    QUORATE_CO_AWAIT(co_result, __VA_ARGS__); \
  } while (false)
// As CO_TRY, and moves the value into `target`, which may be a declaration.
#define CO_ASSIGN(target, ...)                                      \
  QUORATE_CO_AWAIT(QUORATE_JOIN(co_result, __LINE__), __VA_ARGS__); \
  target = *std::move(QUORATE_JOIN(co_result, __LINE__))

#define QUORATE_CO_AWAIT(result, ...)   \
  auto result = co_await (__VA_ARGS__); \
  if (!result.ok()) co_return ::quorate::coroutine_internal::ErrorIn(result)

namespace quorate {
namespace coroutine_internal {

template <class T>
using Fallible = std::conditional_t<std::is_void_v<T>, absl::Status, absl::StatusOr<T>>;

inline absl::Status ErrorIn(const absl::Status& status) { return status; }
template <class T>
absl::Status ErrorIn(const absl::StatusOr<T>& result) {
  return result.status();
}

// What a spawned coroutine shares with all the coroutines that it awaits.
struct Strand {
  Executor* loop = nullptr;
  // Owns their frames, and expires on cancellation. It is locked while one of them runs.
  std::weak_ptr<void> root;
};

// Suspends a coroutine, and calls `start(strand, done)`. Calling `done` resumes it with a result.
template <class T, class Start>
class [[nodiscard]] CallbackAwaiter : public std::suspend_always {
 public:
  explicit CallbackAwaiter(Start start) : start_(std::move(start)) {}

  void await_suspend(auto caller) {
    const Strand& strand = caller.promise().strand;
    start_(strand, [this, caller, strand](Fallible<T> result) {
      strand.loop->Post([this, caller, root = strand.root, result = std::move(result)]() mutable {
        if (const auto alive = root.lock()) {
          result_ = std::move(result);
          caller.resume();
        }
      });
    });
  }
  Fallible<T> await_resume() { return std::move(result_); }

 private:
  Start start_;
  Fallible<T> result_;
};

template <class T>
auto SuspendFor(auto start) {
  return CallbackAwaiter<T, decltype(start)>(std::move(start));
}

}  // namespace coroutine_internal

// The return type of a coroutine that yields absl::StatusOr<T>, or absl::Status if T is void. It
// owns the frame. The body starts when it is awaited or spawned, which may happen only once.
template <class T = void>
class [[nodiscard]] Coroutine {
 public:
  using Result = coroutine_internal::Fallible<T>;
  struct Promise {
    Promise() = default;  // an aggregate would be initialised from the coroutine's arguments
    Coroutine get_return_object() { return Coroutine(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_value(Result result) { done(std::move(result)); }
    void unhandled_exception() { std::terminate(); }

    coroutine_internal::Strand strand;
    absl::AnyInvocable<void(Result)> done;
  };
  using promise_type = Promise;

  Coroutine(Coroutine&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  ~Coroutine() {
    if (handle_) {
      handle_.destroy();
    }
  }

  auto operator co_await() {
    return coroutine_internal::SuspendFor<T>(std::bind_front(&Coroutine::Start, this));
  }
  // For this library only. Runs the body up to its first suspension.
  void Start(const coroutine_internal::Strand& strand, absl::AnyInvocable<void(Result)> done) {
    handle_.promise().strand = strand;
    handle_.promise().done = std::move(done);
    handle_.resume();
  }

 private:
  using Handle = std::coroutine_handle<Promise>;
  explicit Coroutine(Handle handle) : handle_(handle) {}

  Handle handle_;
};

// Awaits a call that takes a Callback<T>, or a callback of absl::Status if T is void:
//   CO_TRY(Await([&](auto done) { log->Sync(std::move(done)); }));
// `done` may be called at most once while the loop exists: at once, on any thread, or after
// cancellation. Cancellation does not stop the call, so it must keep no pointer into the coroutine.
template <class T = void>
auto Await(auto call) {
  static_assert(std::is_trivially_destructible_v<decltype(call)>, "capture by reference");
  return coroutine_internal::SuspendFor<T>(
      [call](const auto& /*strand*/, auto done) { call(std::move(done)); });
}

// `co_await SleepUntil(when)` waits on a timer of the loop. Cancellation removes the timer.
class [[nodiscard]] SleepUntil : public std::suspend_always {
 public:
  explicit SleepUntil(MonotonicTime when) : when_(when) {}
  SleepUntil(const SleepUntil&) = delete;
  ~SleepUntil() {
    if (timer_ != 0) {
      loop_->Cancel(timer_);
    }
  }

  void await_suspend(auto caller) {
    loop_ = caller.promise().strand.loop;
    timer_ = loop_->PostAt(when_, [this, caller, root = caller.promise().strand.root] {
      if (const auto alive = root.lock()) {
        timer_ = 0;
        caller.resume();
      }
    });
  }

 private:
  const MonotonicTime when_;
  Executor* loop_ = nullptr;
  TimerId timer_ = 0;
};

// Starts step(0) to step(count - 1) in order, at most `running_max` at a time. After a failure it
// starts no more, waits for those that are running, and returns the first error.
Coroutine<> ForEachIndex(size_t count, size_t running_max, std::function<Coroutine<>(size_t)> step);

// Owns coroutines, and cancels them when it is destroyed: declare it after the members they use.
// One that destroys its own scope runs on to its next suspension. Use a scope on its loop, or while
// that loop is not running. The loop must outlive it.
class CoroutineScope {
 public:
  explicit CoroutineScope(Executor* loop) : loop_(loop) {}
  CoroutineScope(CoroutineScope&&) = default;

  // Runs `coroutine` up to its first suspension, and owns it until it ends. Discards its status.
  void Spawn(Coroutine<> coroutine);
  [[nodiscard]] bool empty() const { return roots_->empty(); }

 private:
  using Roots = std::list<std::shared_ptr<Coroutine<>>>;
  Executor* loop_;
  std::shared_ptr<Roots> roots_ = std::make_shared<Roots>();
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_COROUTINE_H_
