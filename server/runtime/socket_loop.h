#ifndef SERVER_RUNTIME_SOCKET_LOOP_H_
#define SERVER_RUNTIME_SOCKET_LOOP_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/executor.h"
#include "common/mutex.h"
#include "common/timer_table.h"

namespace quorate {

// An Executor whose thread also waits for sockets. Each pass is a Burst on a LentThread. All tasks
// that another thread posts within one Burst share one wake-up. Timers are rounded up to 1 ms.
//
// Its owner destroys it from another thread, which runs the posted tasks and drops the timers.
class SocketLoop final : public Executor {
 public:
  // It runs on the loop with a socket's key and its epoll events.
  using Ready = std::function<void(uint64_t key, uint32_t events)>;

  SocketLoop(std::string name, const Clock* clock, Ready ready);
  ~SocketLoop() override;

  // Sets the level-triggered events to report until the socket is closed. `key` is not 0. Returns
  // false if the kernel refuses.
  [[nodiscard]] bool Watch(int descriptor, uint64_t key, uint32_t events) const;

  bool Post(Task task) override;
  TimerId PostAt(MonotonicTime when, Task task) override;
  bool Cancel(TimerId timer) override;
  [[nodiscard]] size_t QueueLength() const override;
  [[nodiscard]] bool IsCurrent() const override;

 private:
  void Wake() ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns false after the last pass.
  bool RunPass() ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns the timeout for epoll_wait.
  int BeginSleep() ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  const Ready ready_;
  const int epoll_;
  const std::shared_ptr<const int> wake_;  // an eventfd; a Burst may outlast the loop

  mutable Mutex mutex_;
  bool sleeping_ ABSL_GUARDED_BY(mutex_) = false;  // and nobody has undertaken to wake it
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Task> queue_ ABSL_GUARDED_BY(mutex_);
  TimerTable timers_ ABSL_GUARDED_BY(mutex_);

  std::vector<Task> running_;
  std::thread thread_;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_SOCKET_LOOP_H_
