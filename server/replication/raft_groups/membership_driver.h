#ifndef SERVER_REPLICATION_RAFT_GROUPS_MEMBERSHIP_DRIVER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_MEMBERSHIP_DRIVER_H_

#include <cstdint>
#include <optional>

#include "raft/raft_node.h"
#include "server/replication/replica_spec.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Returns whether the membership differs from the placement although no move is in progress. That
// happens when a recovered cluster state lacks a move that the group made. The leader undoes it.
[[nodiscard]] bool HasStrayed(const ReplicaSpec& spec, const raft::Configuration& configuration);
// Returns whether the replica has joined a group that had data, and has not received that yet.
[[nodiscard]] bool AwaitsFirstData(const ReplicaSpec& spec,
                                   const raft::Configuration& configuration, bool has_applied);

// Moves a group's membership towards the target in the cluster state. Each call compares the target
// with the log, so it resumes correctly after a leader change or a restart.
//
// The Group owns it, uses it on its thread, and passes in its RaftNode and spec.
class MembershipDriver {
 public:
  // Proposes the next change, if any. Returns true if the target membership is committed and the
  // caller should report that. It does so once a second, since a report may be lost.
  [[nodiscard]] bool Drive(const ReplicaSpec& spec, uint64_t log_bytes, raft::RaftNode* node,
                           MonotonicTime now);
  void OnNewSpec() { reported_at_.reset(); }

 private:
  std::optional<MonotonicTime> reported_at_;  // when Drive last returned true
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_MEMBERSHIP_DRIVER_H_
