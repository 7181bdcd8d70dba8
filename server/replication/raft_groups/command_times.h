// The times that a group's commands carry.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_COMMAND_TIMES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_COMMAND_TIMES_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

// What the next command says of time: its stamp, above all that this replica knows of, and how long
// it comes after the one before it, which adds to the group's time.
//
// The group's time must never be ahead of the real one, whatever wall clocks do. So it is counted
// by this node's steady clock from a moment when the command before was certainly proposed: when
// it came into the log here, by itself or in a snapshot, or else when this replica started
// (docs/decisions/0016-records-expire-by-the-log.md).
//
// Owned by Group; same thread. A command that the core refuses has left no trace here.
class CommandTimes {
 public:
  // `last_stamp`: of what is applied.
  CommandTimes(uint64_t last_stamp, MonotonicTime now) : last_stamp_(last_stamp), last_at_(now) {}

  // Command.stamp of what is proposed now.
  [[nodiscard]] uint64_t Stamp(WallMicros wall) const {
    return NextStamp(last_stamp_, StampFromMicros(wall));
  }
  // Command.elapsed_us of what is proposed now.
  [[nodiscard]] uint64_t ElapsedMicros(MonotonicTime now) const {
    return static_cast<uint64_t>(std::max(now - last_at_, Duration::zero()) /
                                 std::chrono::microseconds(1));
  }
  // Since when that is counted.
  [[nodiscard]] MonotonicTime last_at() const { return last_at_; }

  void Proposed(uint64_t stamp, MonotonicTime now) {
    last_stamp_ = stamp;
    // Not `now`: the fractions of a hundred thousand commands a second add up.
    last_at_ += std::chrono::microseconds(ElapsedMicros(now));
  }
  // Another leader's command, or a snapshot, has come into the log.
  void Received(MonotonicTime now) { last_at_ = now; }
  // Commands of other leaders have stamps too.
  void Applied(uint64_t last_stamp) { last_stamp_ = std::max(last_stamp_, last_stamp); }

 private:
  uint64_t last_stamp_;
  MonotonicTime last_at_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_COMMAND_TIMES_H_
