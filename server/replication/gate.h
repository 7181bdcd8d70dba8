#ifndef SERVER_REPLICATION_GATE_H_
#define SERVER_REPLICATION_GATE_H_

#include <utility>

#include "common/mutex.h"

namespace quorate {

// Shuts off a loop's tasks. Each task runs inside Run. Close, called from another thread, waits for
// the running task and blocks all later ones. It needs no reply from the loop, so it also works if
// the loop has stopped or the caller drives it, as in the simulator.
//
// Until Close, only one loop takes the lock, so it is uncontended.
class Gate {
 public:
  // Returns false, without calling `work`, if the gate is closed.
  template <class Work>
  bool Run(Work&& work) {
    MutexLock lock(&mutex_);
    if (closed_) {
      return false;
    }
    std::forward<Work>(work)();
    return true;
  }

  // The first call runs `last`, while no task is inside.
  template <class Work>
  void Close(Work&& last) {
    MutexLock lock(&mutex_);
    if (!closed_) {
      closed_ = true;
      std::forward<Work>(last)();
    }
  }

 private:
  Mutex mutex_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_GATE_H_
