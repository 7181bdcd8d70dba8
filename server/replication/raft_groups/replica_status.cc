#include "server/replication/raft_groups/replica_status.h"

#include "server/replication/raft_groups/raft_codec.h"

namespace quorate {

kv::v1::ReplicaStatus NameReplica(const ReplicaSpec& spec) {
  kv::v1::ReplicaStatus status;
  status.set_keyspace(spec.keyspace);
  status.set_partition(spec.partition);
  status.set_group_id(spec.group.value());
  status.set_incarnation(spec.self.value());
  return status;
}

kv::v1::ReplicaStatus DescribeReplica(const ReplicaSpec& spec, const raft::RaftStatus& raft) {
  kv::v1::ReplicaStatus status = NameReplica(spec);
  status.set_role(spec.owner ? kv::v1::REPLICA_ROLE_OWNER : RoleOf(raft.role));
  status.set_term(raft.hard_state.term.value());
  status.set_last_index(raft.last_index.value());
  status.set_commit_index(raft.commit.value());
  status.set_returning(raft.returning);
  for (const ReplicaId voter : raft.configuration.voters) {
    status.add_voters(voter.value());
  }
  for (const ReplicaId voter : raft.configuration.outgoing) {
    status.add_voters_outgoing(voter.value());
  }
  for (const ReplicaId learner : raft.configuration.learners) {
    status.add_learners(learner.value());
  }
  for (const raft::FollowerProgress& follower : raft.followers) {
    // Between two attempts at a snapshot, the leader probes at the start of its log.
    if (follower.awaits_snapshot ||
        (follower.match < raft.compacted_index && follower.next <= raft.compacted_index.Next())) {
      status.add_awaiting_snapshot(follower.replica.value());
    }
  }
  return status;
}

}  // namespace quorate
