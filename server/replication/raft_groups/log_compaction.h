// Keeps a replica's log short.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_LOG_COMPACTION_H_
#define SERVER_REPLICATION_RAFT_GROUPS_LOG_COMPACTION_H_

#include <cstdint>

#include "raft/raft_node.h"
#include "server/replication/raft_groups/log_truncation.h"
#include "server/replication/raft_groups/turn_output.h"
#include "server/replication/replica_host.h"
#include "server/replication/retained_logs.h"

namespace quorate {

// Says which entries may go, and remembers what is to be told to the log and to the data for that.
// Owned by Group, which looks about once a second; same thread.
class LogCompaction {
 public:
  // `others`: what all logs of the node keep for followers.
  LogCompaction(GroupId group, const ReplicaHost::Options& options, RetainedLogs* others)
      : group_(group),
        keep_bytes_(options.log_keep_bytes),
        bytes_max_(options.log_bytes_max),
        others_(others),
        ages_(options.log_age_max, options.log_age_max / 10) {}

  // What the node's stores say of the replica.
  struct Stored {
    uint64_t log_bytes = 0;
    raft::LogIndex last_by_size;  // LogFacts::last_by_size
    raft::LogIndex flushed;       // the data is durable up to here
    bool sends_snapshot = false;  // it is being read for a follower
  };
  // Entries up to here may go; zero: none.
  [[nodiscard]] raft::LogIndex Look(const raft::RaftStatus& status, const Stored& stored,
                                    MonotonicTime now);
  // The core has forgotten them: from then on nobody asks for what the log writer drops.
  void Drop(raft::LogIndex last) { drop_to_ = last; }

  [[nodiscard]] bool HasNews() const { return flush_wanted_ || !drop_to_.IsZero(); }
  void Flush(TurnOutput* out);

  // The replica is out of service: its log keeps nothing for others any more.
  void Stop() { (void)others_->Keep(group_, 0); }

 private:
  const GroupId group_;
  const uint64_t keep_bytes_;
  const uint64_t bytes_max_;
  RetainedLogs* const others_;
  LogAges ages_;
  raft::LogIndex drop_to_;  // to be told to the log; zero: nothing
  bool flush_wanted_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_LOG_COMPACTION_H_
