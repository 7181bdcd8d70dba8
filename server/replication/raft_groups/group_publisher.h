#ifndef SERVER_REPLICATION_RAFT_GROUPS_GROUP_PUBLISHER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_GROUP_PUBLISHER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "raft/raft_node.h"
#include "server/replication/group_directory.h"
#include "server/replication/host_context.h"
#include "server/replication/quiet_group.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Publishes a replica's role, leader, lease, standing and stats in its GroupSlot, and lists it in
// the node's QuietGroupIndex while it is quiet. The Group owns it and uses it on its thread.
class GroupPublisher {
 public:
  // `self_node` is only used in log events.
  GroupPublisher(HostContext* context, GroupId group, NodeId self_node)
      : context_(context), slot_(context->directory.FindOrMake(group)), self_node_(self_node) {}

  // Also counts the elections that this replica starts.
  void PublishRole(raft::Role role, raft::Term term);
  // `node` is 0 if the leader is unknown.
  void PublishLeader(NodeId node, raft::Term term);
  // Withdraws the lease if `lease` is unset.
  void PublishLease(const ReplicaSpec& spec, const std::optional<raft::Lease>& lease);
  // What reads depend on, besides the spec and the Raft core.
  struct Fitness {
    bool is_in_service = false;
    bool holds_reads = false;
    bool misses_stop = false;
    bool is_impaired = false;  // its node is slow, or its disk is exhausted
  };
  // Publishes the lease and the Standing.
  void PublishForReads(const ReplicaSpec& spec, const raft::RaftNode& node, Fitness fitness,
                       MonotonicTime now);
  void PublishQuarantined();

  // The stats that do not come from the Raft core.
  struct Held {
    uint64_t log_bytes = 0;
    size_t open_writes = 0;
    size_t open_reads = 0;
  };
  void PublishStats(const raft::RaftStatus& raft, const Held& held);

  // ---- The QuietGroupIndex entry of a replica that is quiet or is waiting for its leader.
  [[nodiscard]] bool IsListed(raft::Term term, NodeId leader_node) const {
    return listed_ && listed_->group.term == term.value() && listed_->leader_node == leader_node;
  }
  // A follower passes `leader_node`. A leader passes 0, and its followers' nodes.
  void List(raft::Term term, NodeId leader_node, std::vector<NodeId> member_nodes);
  void Unlist();
  void PublishQuiet(bool quiet);

  // Clears the published state when the replica stops.
  void Withdraw();

 private:
  // The replica's current entry in the quiet group indexes.
  struct Listed {
    QuietGroup group;
    NodeId leader_node{};
    std::vector<NodeId> member_nodes;
  };

  HostContext* const context_;
  GroupSlot* const slot_;
  const NodeId self_node_;
  raft::Term counted_term_;  // the term of the last election counted
  std::optional<Listed> listed_;
  std::shared_ptr<const Standing> standing_;  // as in the slot
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_GROUP_PUBLISHER_H_
