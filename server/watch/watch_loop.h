#ifndef SERVER_WATCH_WATCH_LOOP_H_
#define SERVER_WATCH_WATCH_LOOP_H_

#include <chrono>
#include <memory>
#include <utility>

#include "server/replication/gate.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A handle to an event loop, for objects that may be destroyed before the loop. No task runs after
// Close. Copies share their state. Thread-safe.
class GatedLoop {
 public:
  explicit GatedLoop(Executor* executor) : executor_(executor) {}

  // If `task` will never run, `dropped` (optional) runs instead.
  void Post(Task task, Task dropped = nullptr) const {
    const auto instead = dropped ? std::make_shared<Task>(std::move(dropped)) : nullptr;
    const bool posted = executor_->Post([gate = gate_, task = std::move(task), instead]() mutable {
      if (!gate->Run(task) && instead != nullptr) {
        (*instead)();
      }
    });
    if (!posted && instead != nullptr) {
      (*instead)();
    }
  }
  void PostAt(MonotonicTime when, Task task) const {
    executor_->PostAt(when, [gate = gate_, task = std::move(task)]() mutable { gate->Run(task); });
  }
  // Call this from outside the loop. The first call runs `last` while no task is running.
  void Close(Task last = [] {}) const { gate_->Close(last); }

 private:
  Executor* executor_;
  std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

// One timer checks all timeouts and retries of watches at this interval, while any watch is open.
inline constexpr Duration kWatchTick = std::chrono::milliseconds(250);
// After this long without changes, a poll or a client gets an empty response.
inline constexpr Duration kWatchWait = std::chrono::seconds(4);
// A shorter failure may be an election, and is no reason to move to another node.
inline constexpr Duration kWatchGracePeriod = std::chrono::seconds(3);

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_LOOP_H_
