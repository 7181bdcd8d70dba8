// Threads that carry the turns of other loops along.
#ifndef COMMON_LENT_THREAD_H_
#define COMMON_LENT_THREAD_H_

#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/executor.h"

namespace quorate {

class EventLoop;

// Lives on the stack of a thread while it deals with one thing (a task, the events that were
// there). At its end the thread runs what that posted to sleeping loops that take visits
// (EventLoop), which saves waking their own threads: a wake-up costs more than most turns. Not
// before, since whoever posts may hold locks that the loop's tasks take. Nested ones do nothing.
class LentThread {
 public:
  LentThread();
  ~LentThread();
  LentThread(const LentThread&) = delete;
  LentThread& operator=(const LentThread&) = delete;

  // The calling thread's, or null.
  [[nodiscard]] static LentThread* Current();
  // The loop is visited at the end.
  void Add(EventLoop* loop) { visits_.push_back(loop); }
  // Runs the task behind the visits, or now where the calling thread is not lent: for what nobody
  // waits for, such as asking a connection for its next message, which sends a packet.
  static void Afterwards(Task task);

 private:
  const bool outermost_;
  absl::InlinedVector<EventLoop*, 4> visits_;
  std::vector<Task> afterwards_;
};

}  // namespace quorate

#endif  // COMMON_LENT_THREAD_H_
