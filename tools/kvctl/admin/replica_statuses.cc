#include "tools/kvctl/admin/replica_statuses.h"

#include <algorithm>
#include <utility>

namespace quorate::kvctl {

WholeState AskWholeState(ClusterLink& link) {
  client::HiddenKinds hidden;
  auto read = link.Wait<client::ClusterStateResult>([&](auto done) {
    link.client().GetWholeState(link.admin_options(), &hidden, std::move(done));
  });
  return {std::move(read), std::move(hidden)};
}

WholeState AskWholeState(Context& context) {
  ClusterLink link = LinkOf(context);
  return AskWholeState(link);
}

ReplicaStatuses AskReplicas(ClusterLink& link, const std::vector<client::Node>& nodes,
                            const std::string& keyspace, bool checksum) {
  auto answered =
      link.WaitForAll<client::ListReplicasResult>(nodes.size(), [&](size_t i, auto handler) {
        link.client().ListReplicas(nodes[i].address, keyspace, checksum, link.admin_options(),
                                   std::move(handler));
      });
  ReplicaStatuses answers;
  for (size_t i = 0; i < nodes.size(); ++i) {
    answers[nodes[i].id] = std::move(answered[i]);
  }
  return answers;
}

const client::ReplicaStatus* StatusOf(const ReplicaStatuses& answers, uint64_t node_id,
                                      uint64_t group_id) {
  const auto found = answers.find(node_id);
  if (found == answers.end() || !found->second.ok()) {
    return nullptr;
  }
  for (const auto& replica : found->second.replicas) {
    if (replica.group_id == group_id && !replica.keyspace.empty()) {
      return &replica;
    }
  }
  return nullptr;
}

const client::KeyspaceInfo* FindKeyspace(const client::ClusterState& state,
                                         const std::string& name) {
  for (const auto& keyspace : state.keyspaces) {
    if (keyspace.name == name) {
      return &keyspace;
    }
  }
  return nullptr;
}

const client::Partition* FindPartition(const client::ClusterState& state,
                                       const std::string& keyspace, uint32_t partition) {
  const client::KeyspaceInfo* const found = FindKeyspace(state, keyspace);
  return found != nullptr && partition < found->partitions.size() ? &found->partitions[partition]
                                                                  : nullptr;
}

bool HasReplica(const std::vector<client::ReplicaRef>& replicas, const client::ReplicaRef& wanted) {
  return std::any_of(replicas.begin(), replicas.end(), [&wanted](const auto& replica) {
    return replica.incarnation == wanted.incarnation;
  });
}

std::vector<client::ReplicaRef> AllReplicas(const client::Partition& partition) {
  std::vector<client::ReplicaRef> all = partition.replicas;
  for (const auto& replica : partition.coming) {
    if (!HasReplica(partition.replicas, replica)) {
      all.push_back(replica);
    }
  }
  return all;
}

Json NodesOf(const std::vector<client::ReplicaRef>& replicas) {
  Json nodes = Json::array();
  for (const auto& replica : replicas) {
    nodes.push_back(replica.node_id);
  }
  return nodes;
}

}  // namespace quorate::kvctl
