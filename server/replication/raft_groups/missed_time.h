// Whether time has passed that the clock which counts since boot did not count.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_MISSED_TIME_H_
#define SERVER_REPLICATION_RAFT_GROUPS_MISSED_TIME_H_

#include <chrono>

#include "server/runtime/runtime.h"

namespace quorate {

// The wall clock, and the other one before and after: the thread may be interrupted in between.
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

// Less is within what a lease leaves over for clocks that run at other rates: 6 ms of 600.
constexpr Duration kMissedTimeMin = std::chrono::milliseconds(5);

// Leases go by the boot clock. In a virtual machine that is paused, or moved to another host, it
// may stand still, and a lease then looks valid long after others have elected a leader. What shows
// it is the wall clock, once the hypervisor or a time service has put that right: it has gained on
// the boot clock. One that is set ahead for another reason looks the same, and costs the leases
// until the next heartbeats are answered, nothing else.
//
// An interruption while the clocks are read is no gain: from the begin of one reading to the end of
// the next the boot clock counts at least what the wall clock does.
//
// Each turn of a worker looks, every 25 ms at least. What is read under a lease before the wall
// clock is right, and from then until the turn, is not protected (docs/using/consistency.md).
[[nodiscard]] constexpr bool MissedTime(const ClockReading& before, const ClockReading& now) {
  return std::chrono::microseconds(now.wall - before.wall) - (now.ended - before.begun) >=
         kMissedTimeMin;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_MISSED_TIME_H_
