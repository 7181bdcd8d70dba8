// Detects pauses that the monotonic (boot) clock did not count.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_MISSED_TIME_H_
#define SERVER_REPLICATION_RAFT_GROUPS_MISSED_TIME_H_

#include <chrono>

#include "server/runtime/runtime.h"

namespace quorate {

// A wall clock reading between two monotonic ones, since the thread may be preempted.
struct ClockReading {
  MonotonicTime begun;
  WallMicros wall = 0;
  MonotonicTime ended;
};

[[nodiscard]] inline ClockReading ReadClocks(const Clock& clock) {
  ClockReading reading;
  reading.begun = clock.Now();
  reading.wall = clock.WallNow();
  reading.ended = clock.Now();
  return reading;
}

// Shorter pauses fit in the lease's margin for clock drift, which is 6 ms of 600.
constexpr Duration kMissedTimeMin = std::chrono::milliseconds(5);

// Leases use the boot clock, which may stop while a virtual machine is paused or migrated. A lease
// then looks valid long after another leader was elected. The pause shows once the hypervisor or a
// time service corrects the wall clock, which then has gained on the boot clock. Any other forward
// jump looks the same, but only suspends leases until the next heartbeats are answered.
//
// Preemption causes no false alarm: from the start of one reading to the end of the next, the boot
// clock advances at least as much as the wall clock.
//
// A worker checks in every turn, at least every 25 ms. Lease reads are unprotected until the first
// turn after the wall clock is corrected (docs/using/consistency.md).
[[nodiscard]] constexpr bool MissedTime(const ClockReading& before, const ClockReading& now) {
  return std::chrono::microseconds(now.wall - before.wall) - (now.ended - before.begun) >=
         kMissedTimeMin;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_MISSED_TIME_H_
