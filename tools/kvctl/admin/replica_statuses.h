// Fetches the status of a keyspace's replicas, and looks up partitions in the cluster state.
#ifndef TOOLS_KVCTL_ADMIN_REPLICA_STATUSES_H_
#define TOOLS_KVCTL_ADMIN_REPLICA_STATUSES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "quorate/client.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// Replies by node id. A node that did not answer has a failed result.
using ReplicaStatuses = std::map<uint64_t, client::ListReplicasResult>;

// The cluster state as an operator needs it: its keyspaces include the hidden ones, as NAME~ID.
struct WholeState : client::ClusterStateResult {
  client::HiddenKinds hidden{};
};
WholeState AskWholeState(ClusterLink& link);
// Context::Connect must have succeeded.
WholeState AskWholeState(Context& context);

// Queries all nodes in parallel. With `checksum` they read all their data.
ReplicaStatuses AskReplicas(ClusterLink& link, const std::vector<client::Node>& nodes,
                            const std::string& keyspace, bool checksum);

// Returns null if the node did not answer or has no replica of the group.
const client::ReplicaStatus* StatusOf(const ReplicaStatuses& answers, uint64_t node_id,
                                      uint64_t group_id);

// Both return null if there is no match.
const client::KeyspaceInfo* FindKeyspace(const client::ClusterState& state,
                                         const std::string& name);
const client::Partition* FindPartition(const client::ClusterState& state,
                                       const std::string& keyspace, uint32_t partition);

bool HasReplica(const std::vector<client::ReplicaRef>& replicas, const client::ReplicaRef& wanted);
// Returns the current replicas, followed by those that an unfinished move adds.
std::vector<client::ReplicaRef> AllReplicas(const client::Partition& partition);
Json NodesOf(const std::vector<client::ReplicaRef>& replicas);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_REPLICA_STATUSES_H_
