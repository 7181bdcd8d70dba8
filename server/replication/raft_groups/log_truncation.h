// The rules for truncating a replica's log.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_LOG_TRUNCATION_H_
#define SERVER_REPLICATION_RAFT_GROUPS_LOG_TRUNCATION_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "common/clock.h"
#include "raft/raft_node.h"
#include "raft/types.h"

namespace quorate {

// The input of DecideTruncation.
struct LogFacts {
  raft::LogIndex compacted;
  // Stored bytes of all entries.
  uint64_t bytes = 0;
  // Dropping entries up to this index leaves about `keep_bytes`. Zero if there are none to drop.
  raft::LogIndex last_by_size;
  // The last entry that is old enough to drop, or zero.
  raft::LogIndex last_by_age;
  // The data store is durable up to this index. The log holds the only copy of later entries.
  raft::LogIndex flushed;
  // On a leader, an active follower still needs the entries after this index.
  std::optional<raft::LogIndex> followers_hold;
  // On a leader, a snapshot is being read for a follower, which will need the entries after it.
  bool sends_snapshot = false;
  // The group's leader has a move to make; see WouldBeSentWhole.
  bool moves = false;
};

// Returns whether a new replica would be sent a log of this size instead of a snapshot, because no
// entry was ever dropped. Only snapshots have a rate limit, so a move first drops one entry.
[[nodiscard]] inline bool WouldBeSentWhole(raft::LogIndex compacted, uint64_t log_bytes) {
  return compacted.IsZero() && log_bytes > (uint64_t{1} << 20);
}

struct TruncationStep {
  // The last entry to drop, or zero.
  raft::LogIndex drop_to;
  // Flushing the data store would allow more to be dropped.
  bool flush = false;

  friend bool operator==(const TruncationStep&, const TruncationStep&) = default;
};

// Truncates the log to `keep_bytes` once it is a quarter larger, and drops old entries, but never
// beyond the flushed index. Entries that an active follower needs are kept to spare it a snapshot,
// unless the log exceeds `hard_bytes`: one slow follower must not fill the disk.
[[nodiscard]] TruncationStep DecideTruncation(const LogFacts& facts, uint64_t keep_bytes,
                                              uint64_t hard_bytes);

// Computes LogFacts::followers_hold; nullopt on a non-leader. It ignores a follower whose snapshot
// is not being read yet, since that snapshot will be taken at a later index.
[[nodiscard]] std::optional<raft::LogIndex> HeldByFollowers(const raft::RaftStatus& status,
                                                            bool sends_snapshot);

// Returns the bytes to charge to RetainedLogs for a log that is kept for followers. It is 0 while a
// snapshot is being sent: truncating would waste the snapshot, and only a few are sent at a time.
[[nodiscard]] uint64_t BytesRetainedForFollowers(const LogFacts& facts, uint64_t keep_bytes);

// Estimates the age of entries by sampling the log's last index once per `spacing`.
class LogAges {
 public:
  LogAges(Duration age, Duration spacing) : age_(age), spacing_(spacing) {}

  // Takes a sample, and returns the last entry known to be at least `age` old, or zero.
  raft::LogIndex Note(raft::LogIndex last, MonotonicTime now);

 private:
  const Duration age_;
  const Duration spacing_;
  std::deque<std::pair<MonotonicTime, raft::LogIndex>> marks_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_LOG_TRUNCATION_H_
