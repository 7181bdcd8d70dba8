#ifndef COMMON_LENT_THREAD_H_
#define COMMON_LENT_THREAD_H_

#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/executor.h"

namespace quorate {

class EventLoop;

// A scope that lends the calling thread to sleeping event loops (see EventLoop). It spans one task
// or one batch of events. When it ends, the thread itself runs what it posted to loops that take
// visits, because waking their threads costs more than most tasks. It waits until then because the
// poster may hold locks that those tasks take. Nested scopes do nothing.
class LentThread {
 public:
  LentThread();
  ~LentThread();
  LentThread(const LentThread&) = delete;
  LentThread& operator=(const LentThread&) = delete;

  // Returns the calling thread's scope, or null.
  [[nodiscard]] static LentThread* Current();
  // Schedules a visit to `loop` for the end of the scope.
  void Add(EventLoop* loop) { visits_.push_back(loop); }
  // Runs `task` after the visits, or at once if the thread is not lent. Use it for work that nobody
  // waits for, such as requesting a connection's next message, which sends a packet.
  static void Afterwards(Task task);

 private:
  const bool outermost_;
  absl::InlinedVector<EventLoop*, 4> visits_;
  std::vector<Task> afterwards_;
};

}  // namespace quorate

#endif  // COMMON_LENT_THREAD_H_
