#ifndef SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_PACE_H_
#define SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_PACE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "server/runtime/runtime.h"

namespace quorate {

// An ExpireCommand that a group wants to propose, or has proposed but not yet applied.
struct ExpiryRequest {
  MonotonicTime at{};
  uint32_t rows = 0;
  bool inflight = false;

  friend bool operator==(const ExpiryRequest&, const ExpiryRequest&) = default;
};

// Decides when a leader proposes its next ExpireCommand, and for how many rows. One is in flight at
// a time. Commands start small, so that many groups can run at once (ExpirySchedule). While due
// rows remain, they grow and follow each other without a pause.
//
// Fast writers could still outrun that. So while rows are overdue, writes with a ttl trigger extra
// commands, which remove twice as much as the writes add.
//
// The Group owns it. It does no I/O.
class ExpiryPace {
 public:
  static constexpr uint32_t kRowsMin = 16;
  // The pause between commands, so that a trickle of records does not cost a log entry each.
  static constexpr Duration kPause = std::chrono::milliseconds(50);
  // After this long a command counts as zero rows, so a group that cannot commit blocks no other.
  static constexpr Duration kStuckAfter = std::chrono::seconds(1);
  // An idle group logs its time this often, since a new or restarted replica cannot count the time
  // before its start. During a move, such a replica may become the leader at any moment.
  static constexpr Duration kLogTimeEvery = std::chrono::minutes(10);
  static constexpr Duration kLogTimeEveryWhileMoving = std::chrono::seconds(1);
  // A sole replica has no peer to keep time while it restarts. So it logs the time after this
  // fraction (1/n) of the wait for the next due record, clamped to the two intervals above.
  static constexpr int kLogTimePartAlone = 20;

  // The relevant fields of an AppliedNotice.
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

  // Accounts for a proposed write of expiring records. Returns how many commands of
  // ExpiryIndex::kRowsMax rows should follow it.
  [[nodiscard]] size_t OnWritten(size_t rows, size_t value_bytes, MonotonicTime now);

  [[nodiscard]] bool HasRows() const { return due_at_.has_value(); }
  // Selects how often the group time is logged. A sole replica that is being moved is kMoving.
  enum class Membership : uint8_t { kStable, kMoving, kSoleReplica };
  // Returns the request of the leader of `term`, whose last command was proposed at `logged_at`.
  [[nodiscard]] std::optional<ExpiryRequest> NextRequest(raft::Term term, MonotonicTime logged_at,
                                                         Membership membership,
                                                         MonotonicTime now) const;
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
