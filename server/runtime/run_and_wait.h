#ifndef SERVER_RUNTIME_RUN_AND_WAIT_H_
#define SERVER_RUNTIME_RUN_AND_WAIT_H_

#include <memory>
#include <utility>

#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A one-shot event that one thread waits for.
class Latch {
 public:
  void Open() {
    const MutexLock lock(&mutex_);
    open_ = true;
    opened_.NotifyAll();
  }
  void Wait() {
    const MutexLock lock(&mutex_);
    while (!open_) {
      opened_.Wait(&mutex_);
    }
  }

 private:
  Mutex mutex_;
  CondVar opened_;
  bool open_ ABSL_GUARDED_BY(mutex_) = false;
};

// Runs `task` on `loop` and waits for it; call it from another thread. A stopped loop runs nothing.
inline void RunAndWait(Executor* loop, Task task) {
  auto latch = std::make_shared<Latch>();
  if (loop->Post([latch, task = std::move(task)]() mutable {
        task();
        latch->Open();
      })) {
    latch->Wait();
  }
}

}  // namespace quorate

#endif  // SERVER_RUNTIME_RUN_AND_WAIT_H_
