#ifndef SERVER_REPLICATION_REPLICA_STATS_H_
#define SERVER_REPLICATION_REPLICA_STATS_H_

#include <cstdint>
#include <vector>

#include "raft/types.h"

namespace kv::v1 {
enum ReplicaRole : int;
}  // namespace kv::v1

namespace quorate {

// The metrics of one replica, up to about a second old.
struct ReplicaStats {
  GroupId group;
  kv::v1::ReplicaRole role{};  // unspecified: still starting
  bool quarantined = false;
  bool returning = false;  // raft::RaftStatus
  NodeId leader_node{};    // 0: unknown
  uint64_t term = 0;
  // The lags count entries that are committed but not applied; logged but not known to be
  // committed; and, on a leader, missing from the slowest follower.
  uint64_t apply_lag = 0;
  uint64_t commit_lag = 0;
  uint64_t follower_lag = 0;
  uint64_t log_bytes = 0;
  uint64_t open_writes = 0;
  uint64_t open_reads = 0;
  uint64_t request_rows = 0;
  uint64_t request_memory_bytes = 0;  // an estimate of what those rows take
  // The group times of the first and the last of them, and GroupSlot::time_zero.
  uint64_t oldest_request_us = 0;
  uint64_t newest_request_us = 0;
  raft::MonotonicTime time_zero{};
  uint64_t applied_index = 0;
  uint64_t deletions = 0;  // from ReplicaMeta
  bool quiet = false;
  // When the first row of the expiry index is due, or max() if the index is empty.
  raft::MonotonicTime due_at = raft::MonotonicTime::max();
};

struct HostStats {
  std::vector<ReplicaStats> replicas;  // by group
  uint64_t pending_write_bytes = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_STATS_H_
