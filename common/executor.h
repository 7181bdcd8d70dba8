// The interfaces through which clients and nodes reach time, event loops and randomness. Production
// implements them with threads and the kernel, and the simulator with virtual time and one seed.
#ifndef COMMON_EXECUTOR_H_
#define COMMON_EXECUTOR_H_

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "raft/types.h"

namespace quorate {

using raft::Duration;
using raft::MonotonicTime;
// Microseconds since the Unix epoch, as told by the wall clock: may jump in either direction, and
// is used for stamps that people read and for proposing versions, never for safety or time-outs.
using WallMicros = int64_t;

using Task = absl::AnyInvocable<void()>;

// Any thread may call any clock.
class Clock {
 public:
  virtual ~Clock() = default;
  // Since boot, suspend included; never goes back on one node.
  [[nodiscard]] virtual MonotonicTime Now() const = 0;
  [[nodiscard]] virtual WallMicros WallNow() const = 0;
};

// Names a pending timer of one Executor; 0 is never given out.
using TimerId = uint64_t;

// One event loop: runs its tasks one at a time, in the order they were posted. What lives on a loop
// is touched by that loop only and needs no lock. Tasks must not block, except on loops made for
// blocking work (the log writer's, apply, background).
class Executor {
 public:
  virtual ~Executor() = default;
  // Any thread. Tasks posted before Stop run; later ones are dropped. Returns false when dropped.
  virtual bool Post(Task task) = 0;
  // Any thread. Runs the task on the loop, not before `when`.
  virtual TimerId PostAt(MonotonicTime when, Task task) = 0;
  // Any thread. True if the task will not run: nothing of it is left.
  virtual bool Cancel(TimerId timer) = 0;
  // Tasks posted and not yet begun, timers excluded: for admission and metrics.
  [[nodiscard]] virtual size_t QueueLength() const = 0;
  // True when called from a task of this loop.
  [[nodiscard]] virtual bool IsCurrent() const = 0;
};

// Uniform random numbers. Not for several threads at once: each user takes its own by Fork.
class Random {
 public:
  virtual ~Random() = default;
  virtual uint64_t Next() = 0;
};

}  // namespace quorate

#endif  // COMMON_EXECUTOR_H_
