// The methods of Group that publish its state.
#include <utility>
#include <vector>

#include "server/replication/raft_groups/group.h"
#include "server/replication/raft_groups/replica_status.h"

namespace quorate {

void Group::PublishStats(const raft::RaftStatus& raft) {
  publisher_.PublishStats(
      raft,
      {.log_bytes = log_->ByteSize(), .open_writes = writes_.size(), .open_reads = reads_.size()});
}

void Group::PublishForReads(MonotonicTime now) {
  const Impairment own = ImpairmentOf(*impaired_, self_node_);
  publisher_.PublishForReads(spec_, node_,
                             {.is_in_service = fault_.empty(),
                              .holds_reads = stops_.lags(),
                              .misses_stop = stops_.misses_stop(),
                              .is_impaired = own.slow || own.disk.level == DiskLevel::kExhausted},
                             now);
}

void Group::PublishQuiet(MonotonicTime now) {
  const NodeId leader_node = IsLeader() ? NodeId() : NodeOf(node_.leader());
  if (quiet() && !IsLeader() && leader_node.IsZero()) {
    node_.Wake(now);  // a leader on an unknown node cannot be monitored
  }
  publisher_.PublishQuiet(quiet());
  if (!quiet() && !(node_.awaits_leader() && !leader_node.IsZero() && InService())) {
    publisher_.Unlist();
    return;
  }
  if (publisher_.IsListed(node_.term(), leader_node)) {
    return;
  }
  const raft::RaftStatus status = node_.Status();
  PublishStats(status);
  std::vector<NodeId> member_nodes;
  for (const raft::FollowerProgress& follower : status.followers) {
    member_nodes.push_back(NodeOf(follower.replica));
  }
  publisher_.List(node_.term(), leader_node, std::move(member_nodes));
}

kv::v1::ReplicaStatus Group::Status() const {
  const raft::RaftStatus raft = node_.Status();
  kv::v1::ReplicaStatus status = DescribeReplica(spec_, raft);
  if (!fault_.empty()) {
    status.set_role(kv::v1::REPLICA_ROLE_UNSPECIFIED);
    status.set_fault(fault_);
  }
  status.set_leader_node(NodeOf(raft.leader).value());
  status.set_log_bytes(log_->ByteSize());
  status.set_last_term(log_->TermAt(log_->LastIndex()).value_or(raft::Term()).value());
  return status;
}

}  // namespace quorate
