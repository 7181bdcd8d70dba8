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
// Wall-clock microseconds since the Unix epoch. This time may jump in either direction, so it is
// used for display and for proposing versions, never for safety or timeouts.
using WallMicros = int64_t;

using Task = absl::AnyInvocable<void()>;

// A source of time. Thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;
  // Returns the time since boot, including suspends. It never decreases on one node.
  [[nodiscard]] virtual MonotonicTime Now() const = 0;
  [[nodiscard]] virtual WallMicros WallNow() const = 0;
};

// Identifies a pending timer of one Executor; 0 is never a valid id.
using TimerId = uint64_t;

// An event loop: it runs tasks one at a time, in the order they were posted. State that only one
// loop touches needs no lock. Tasks must not block, except on the loops made for blocking work (log
// writer, apply, background).
class Executor {
 public:
  virtual ~Executor() = default;
  // Any thread. Tasks posted before Stop run; later ones are dropped. Returns false when dropped.
  virtual bool Post(Task task) = 0;
  // Any thread. Runs the task on the loop, not before `when`.
  virtual TimerId PostAt(MonotonicTime when, Task task) = 0;
  // Any thread. Returns true if the task was destroyed without running.
  virtual bool Cancel(TimerId timer) = 0;
  // Tasks posted and not yet begun, timers excluded: for admission and metrics.
  [[nodiscard]] virtual size_t QueueLength() const = 0;
  // True when called from a task of this loop.
  [[nodiscard]] virtual bool IsCurrent() const = 0;
};

// Uniform random numbers. Not thread-safe: each user gets its own generator from Fork.
class Random {
 public:
  virtual ~Random() = default;
  virtual uint64_t Next() = 0;
};

}  // namespace quorate

#endif  // COMMON_EXECUTOR_H_
