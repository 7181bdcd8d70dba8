// When a leader proposes its next ExpireCommand, and how large.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_PACE_H_
#define SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_PACE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "server/runtime/runtime.h"

namespace quorate {

// An ExpireCommand that a group is to propose, or has proposed and not applied.
struct ExpiryRequest {
  MonotonicTime at{};
  uint32_t rows = 0;
  bool under_way = false;

  friend bool operator==(const ExpiryRequest&, const ExpiryRequest&) = default;
};

// One command at a time. It asks for few rows, so that many groups get their turn at once
// (ExpirySchedule), and for more while rows are left; then the next one follows without a pause.
//
// That alone falls behind writers who have more under way than one command takes. So while rows are
// due, writes with a ttl pay for further commands, which remove twice as much as they add.
//
// Pure; owned by Group.
class ExpiryPace {
 public:
  static constexpr uint32_t kRowsMin = 16;
  // Between two commands, so that a trickle of records does not cost a log entry each.
  static constexpr Duration kPause = std::chrono::milliseconds(50);
  // After so long a command counts for no rows: a group that cannot commit holds up no other.
  static constexpr Duration kStuckAfter = std::chrono::seconds(1);
  // The group's time is logged so often where nothing else is: a replica that starts anew, or is
  // new, counts only from then. While the group moves, such a one may lead at any moment.
  static constexpr Duration kLogTimeEvery = std::chrono::minutes(10);
  static constexpr Duration kLogTimeEveryWhileMoving = std::chrono::seconds(1);
  // An only replica has no peer that keeps the time through its crash. So it logs the time after
  // this part of the wait for the next due record, within the two intervals above.
  static constexpr int kLogTimePartAlone = 20;

  // What the apply loop has told.
  struct Applied {
    raft::LogIndex index{};
    std::optional<MonotonicTime> due_at{};
    bool due_left = false;
  };
  void OnApplied(const Applied& applied, MonotonicTime now);
  void OnProposed(raft::Term term, raft::LogIndex index, MonotonicTime now) {
    open_ = {.term = term, .index = index, .at = now};
  }
  void OnRefused(MonotonicTime now) { not_before_ = now + kPause; }

  // A write with so many rows, and bytes in their values, was proposed. Returns how many commands
  // of ExpiryIndex::kRowsMax are to follow it.
  [[nodiscard]] size_t OnWritten(size_t rows, size_t value_bytes, MonotonicTime now);

  [[nodiscard]] bool HasRows() const { return due_at_.has_value(); }
  // Of the leader of `term`. `logged_at`: when the last command was proposed.
  [[nodiscard]] std::optional<ExpiryRequest> Wish(raft::Term term, MonotonicTime logged_at,
                                                  bool moving, MonotonicTime now,
                                                  bool is_only_replica = false) const;
  [[nodiscard]] uint32_t rows() const { return rows_; }

 private:
  struct Open {
    raft::Term term{};
    raft::LogIndex index{};
    MonotonicTime at{};
  };

  std::optional<MonotonicTime> due_at_;
  std::optional<Open> open_;
  MonotonicTime not_before_ = MonotonicTime::min();
  uint32_t rows_ = kRowsMin;
  double commands_owed_ = 0;  // less than one
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_PACE_H_
