// What others see of a replica without asking its worker.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_GROUP_PUBLISHER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_GROUP_PUBLISHER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/raft_node.h"
#include "server/replication/group_directory.h"
#include "server/replication/host_context.h"
#include "server/replication/quiet_group.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Its role, leader, lease and figures, in the group's slot; and where it is quiet, in the node's
// ledgers. Owned by Group, which says what is true; same thread.
class GroupPublisher {
 public:
  // `self_node`: this one, for the log.
  GroupPublisher(HostContext* context, GroupId group, NodeId self_node)
      : context_(context), slot_(context->directory.FindOrMake(group)), self_node_(self_node) {}

  // Counts elections that are begun here, too.
  void ShowRole(raft::Role role, raft::Term term);
  // The leader's node; 0: unknown.
  void ShowLeader(NodeId node, raft::Term term);
  // Nothing: there is none, or not any more.
  void ShowLease(const ReplicaSpec& spec, const std::optional<raft::Lease>& lease);
  void ShowQuarantined();

  // What the replica holds besides its core.
  struct Held {
    uint64_t log_bytes = 0;
    size_t open_writes = 0;
    size_t open_reads = 0;
  };
  void ShowFigures(const raft::RaftStatus& raft, const Held& held);

  // ---- Quiet replicas, and those that await their leader: the node watches over both.
  [[nodiscard]] bool IsListed(raft::Term term, NodeId leader_node) const {
    return listed_ && listed_->group.term == term.value() && listed_->leader_node == leader_node;
  }
  // `leader_node`: 0 where it is led here, and then the nodes of its other members.
  void List(raft::Term term, NodeId leader_node, std::vector<NodeId> member_nodes);
  void Unlist();
  void ShowQuiet(bool quiet);

  // The replica is no more.
  void Withdraw();

 private:
  // What the ledgers hold of it.
  struct Listed {
    QuietGroup group;
    NodeId leader_node{};
    std::vector<NodeId> member_nodes;
  };

  HostContext* const context_;
  GroupSlot* const slot_;
  const NodeId self_node_;
  raft::Term counted_term_;  // of the last election here that was counted
  std::optional<Listed> listed_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_GROUP_PUBLISHER_H_
