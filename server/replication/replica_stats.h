// What metrics tell of the replicas of a node.
#ifndef SERVER_REPLICATION_REPLICA_STATS_H_
#define SERVER_REPLICATION_REPLICA_STATS_H_

#include <cstdint>
#include <vector>

#include "raft/types.h"

namespace kv::v1 {
enum ReplicaRole : int;
}  // namespace kv::v1

namespace quorate {

// What metrics tell of one replica, as of about the last second.
struct ReplicaStats {
  GroupId group;
  kv::v1::ReplicaRole role{};  // unspecified: still starting
  bool quarantined = false;
  bool returning = false;  // raft::RaftStatus
  NodeId leader_node{};    // 0: unknown
  uint64_t term = 0;
  // In entries: committed and not applied; in the log and not known to be committed; of leaders,
  // what the slowest follower lacks.
  uint64_t apply_lag = 0;
  uint64_t commit_lag = 0;
  uint64_t follower_lag = 0;
  uint64_t log_bytes = 0;
  uint64_t open_writes = 0;
  uint64_t open_reads = 0;
  uint64_t request_rows = 0;
  uint64_t applied_index = 0;
  uint64_t deletions = 0;  // ReplicaMeta's
  bool quiet = false;
  // When the first row of its index of due times is due; the largest time: it has none.
  raft::MonotonicTime due_at = raft::MonotonicTime::max();
};

struct HostStats {
  std::vector<ReplicaStats> replicas;  // by group
  uint64_t pending_write_bytes = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_STATS_H_
