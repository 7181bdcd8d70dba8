#include "server/admin/state_answer.h"

#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

void AddHint(GroupId group, NodeId leader, kv::v1::GetClusterStateResponse* response) {
  if (!leader.IsZero()) {
    kv::v1::LeaderHint* const hint = response->add_leaders();
    hint->set_group_id(group.value());
    hint->set_node_id(leader.value());
  }
}

// Returns the requested keyspaces, sorted by name and without duplicates.
std::vector<const kv::v1::Keyspace*> Named(const ClusterView& view,
                                           const kv::v1::GetClusterStateRequest& request) {
  std::vector<const kv::v1::Keyspace*> keyspaces;
  for (const std::string_view name :
       std::set<std::string_view>(request.keyspaces().begin(), request.keyspaces().end())) {
    if (const kv::v1::Keyspace* const keyspace = view.keyspace(name); keyspace != nullptr) {
      keyspaces.push_back(keyspace);
    }
  }
  return keyspaces;
}

}  // namespace

kv::v1::GetClusterStateResponse StateAnswerOf(const ClusterView& view, const ReplicaHost& host,
                                              const kv::v1::GetClusterStateRequest& request) {
  const internal::v1::ClusterState& state = view.state();
  const std::vector<const kv::v1::Keyspace*> named = Named(view, request);
  kv::v1::GetClusterStateResponse response;
  response.set_cluster_id(HexId(state.cluster_id()));
  response.set_epoch(state.epoch());
  response.set_named_only(request.named_only());
  // Leaders are sent even if the state is unchanged, because elections do not raise the epoch.
  if (request.named_only()) {
    AddHint(kMetaGroup, host.LeaderOf(kMetaGroup), &response);
    for (const kv::v1::Keyspace* const keyspace : named) {
      for (const kv::v1::PartitionPlacement& partition : keyspace->partitions()) {
        const GroupId group(partition.group_id());
        AddHint(group, host.LeaderOf(group), &response);
      }
    }
  } else {
    for (const auto& [group, leader] : host.Leaders()) {
      AddHint(group, leader, &response);
    }
  }
  // A client with a newer state than this node's keeps it.
  if (request.known_epoch() != 0 && request.known_epoch() >= state.epoch()) {
    response.set_unchanged(true);
    return response;
  }
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    *response.add_nodes() = record.node();
  }
  if (request.named_only()) {
    for (const kv::v1::Keyspace* const keyspace : named) {
      *response.add_keyspaces() = *keyspace;
    }
  } else {
    for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
      if (!IsHidden(keyspace) || request.with_hidden()) {
        *response.add_keyspaces() = keyspace;
      }
    }
  }
  *response.mutable_meta() = *PlacementOf(state, kMetaGroup.value());
  if (state.has_settings()) {
    *response.mutable_settings() = state.settings();
  }
  return response;
}

}  // namespace quorate
