#ifndef SERVER_REPLICATION_RAFT_GROUPS_LOG_COMPACTION_H_
#define SERVER_REPLICATION_RAFT_GROUPS_LOG_COMPACTION_H_

#include <cstdint>

#include "raft/raft_node.h"
#include "server/replication/raft_groups/log_truncation.h"
#include "server/replication/raft_groups/turn_output.h"
#include "server/replication/replica_host.h"
#include "server/replication/retained_logs.h"

namespace quorate {

// Decides how far to truncate a replica's log, and holds the resulting truncation and flush
// requests until the turn ends. The Group owns it and polls it about once a second, on its thread.
class LogCompaction {
 public:
  // `others` tracks what all the node's logs retain for lagging followers.
  LogCompaction(GroupId group, const ReplicaHost::Options& options, RetainedLogs* others)
      : group_(group),
        keep_bytes_(options.log_keep_bytes),
        bytes_max_(options.log_bytes_max),
        others_(others),
        ages_(options.log_age_max, options.log_age_max / 10) {}

  // The replica's state in the node's stores.
  struct Stored {
    uint64_t log_bytes = 0;
    raft::LogIndex last_by_size;  // LogFacts::last_by_size
    raft::LogIndex flushed;       // the data is durable up to here
    bool sends_snapshot = false;  // a snapshot is being read for a follower
    bool moves = false;           // LogFacts::moves
  };
  // Overrides ReplicaHost::Options::log_keep_bytes.
  void Keep(uint64_t bytes) { keep_bytes_ = bytes; }
  // Returns the last index that may be dropped, or zero.
  [[nodiscard]] raft::LogIndex Poll(const raft::RaftStatus& status, const Stored& stored,
                                    MonotonicTime now);
  // Schedules the truncation. Compact the Raft core first, so that it reads no dropped entry.
  void Drop(raft::LogIndex last) { drop_to_ = last; }

  [[nodiscard]] bool HasOutput() const { return flush_wanted_ || !drop_to_.IsZero(); }
  void Flush(TurnOutput* out);

  // Releases the replica's share of RetainedLogs when it goes out of service.
  void Stop() { (void)others_->Keep(group_, 0); }

 private:
  const GroupId group_;
  uint64_t keep_bytes_;
  const uint64_t bytes_max_;
  RetainedLogs* const others_;
  LogAges ages_;
  raft::LogIndex drop_to_;  // the pending truncation; zero: none
  bool flush_wanted_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_LOG_COMPACTION_H_
