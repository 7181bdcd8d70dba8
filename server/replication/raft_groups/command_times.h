#ifndef SERVER_REPLICATION_RAFT_GROUPS_COMMAND_TIMES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_COMMAND_TIMES_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

// Computes the next command's time fields: a stamp above all that this replica knows, and the time
// since the previous command, which advances the group time.
//
// While a group has a leader, no wall clock may put its time ahead of real time. So elapsed time is
// measured on the local steady clock, from a moment when the previous command had certainly been
// proposed: when it reached this log, directly or in a snapshot, or else when this replica started
// (docs/decisions/0016-records-expire-by-the-log.md). StopCounter adds the time before that start.
//
// The Group owns it and uses it on its thread. A proposal that Raft rejects does not change it.
class CommandTimes {
 public:
  // `last_stamp` is the last applied stamp.
  CommandTimes(uint64_t last_stamp, MonotonicTime now) : last_stamp_(last_stamp), last_at_(now) {}

  // Returns Command.stamp for a command proposed now.
  [[nodiscard]] uint64_t Stamp(WallMicros wall) const {
    return NextStamp(last_stamp_, StampFromMicros(wall));
  }
  // Returns Command.elapsed_us for a command proposed now.
  [[nodiscard]] uint64_t ElapsedMicros(MonotonicTime now) const {
    return static_cast<uint64_t>(std::max(now - last_at_, Duration::zero()) /
                                 std::chrono::microseconds(1));
  }
  // Returns the moment from which ElapsedMicros counts.
  [[nodiscard]] MonotonicTime last_at() const { return last_at_; }

  void Proposed(uint64_t stamp, MonotonicTime now) {
    last_stamp_ = stamp;
    // Using `now` would lose fractions of a microsecond, which add up at high write rates.
    last_at_ += std::chrono::microseconds(ElapsedMicros(now));
  }
  // Call this when another leader's command, or a snapshot, reaches the log.
  void Received(MonotonicTime now) { last_at_ = now; }
  // Keeps new stamps above those of other leaders' commands.
  void Applied(uint64_t last_stamp) { last_stamp_ = std::max(last_stamp_, last_stamp); }

 private:
  uint64_t last_stamp_;
  MonotonicTime last_at_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_COMMAND_TIMES_H_
