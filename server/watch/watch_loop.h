// Where all of this folder lives.
#ifndef SERVER_WATCH_WATCH_LOOP_H_
#define SERVER_WATCH_WATCH_LOOP_H_

#include <chrono>
#include <memory>
#include <utility>

#include "server/replication/gate.h"
#include "server/runtime/runtime.h"

namespace quorate {

// An event loop for those that may be gone before it is: no task runs once it is closed. A value;
// copies are the same loop. Any thread.
class GatedLoop {
 public:
  explicit GatedLoop(Executor* executor) : executor_(executor) {}

  // `dropped`, if given, runs in the place of a task that never will.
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
  // From outside of the loop. `last` runs with no task under way, the first time only.
  void Close(Task last = [] {}) const { gate_->Close(last); }

 private:
  Executor* executor_;
  std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

// Time-outs and pauses of watches are looked at so often, by one timer for all, and only while
// somebody watches.
inline constexpr Duration kWatchTick = std::chrono::milliseconds(250);
// A poll that finds nothing is answered after this, and so is a watcher.
inline constexpr Duration kWatchWait = std::chrono::seconds(4);
// What fails for a shorter time may be an election, and is no reason to go elsewhere.
inline constexpr Duration kWatchPatience = std::chrono::seconds(3);

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_LOOP_H_
