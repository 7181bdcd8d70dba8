// Who belongs to a group: its leader makes the group what the cluster state wishes for.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_MEMBERSHIP_DRIVER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_MEMBERSHIP_DRIVER_H_

#include <optional>

#include "raft/raft_node.h"
#include "server/replication/replica_spec.h"
#include "server/runtime/runtime.h"

namespace quorate {

// No move is open, and yet the group is not as its placement says: the cluster state was recovered
// without a move that the group had made. Its leader takes it back.
[[nodiscard]] bool HasStrayed(const ReplicaSpec& spec, const raft::Configuration& configuration);

// Looks at the wish and at the log anew each time, so it goes on wherever an earlier leader, or an
// earlier life of this one, was interrupted.
//
// Owned by Group, and is handed its node and its spec; same thread.
class MembershipDriver {
 public:
  // Begins the next change, if there is one. True: the group is as wished for, which no crash can
  // undo any more; that is to be told, again each second, since the news may be lost.
  [[nodiscard]] bool Drive(const ReplicaSpec& spec, raft::RaftNode* node, MonotonicTime now);
  // There may be another wish.
  void OnNewSpec() { told_.reset(); }

 private:
  std::optional<MonotonicTime> told_;  // that it is as wished for
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_MEMBERSHIP_DRIVER_H_
