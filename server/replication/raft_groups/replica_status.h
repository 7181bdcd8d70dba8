#ifndef SERVER_REPLICATION_RAFT_GROUPS_REPLICA_STATUS_H_
#define SERVER_REPLICATION_RAFT_GROUPS_REPLICA_STATUS_H_

#include "kv/v1/admin.pb.h"
#include "raft/raft_node.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Returns a status that only identifies the replica, without a role or a fault.
[[nodiscard]] kv::v1::ReplicaStatus NameReplica(const ReplicaSpec& spec);
// Returns a status with the replica's identity and its Raft state.
[[nodiscard]] kv::v1::ReplicaStatus DescribeReplica(const ReplicaSpec& spec,
                                                    const raft::RaftStatus& raft);

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_REPLICA_STATUS_H_
