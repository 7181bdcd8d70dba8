#include "server/cluster/state/replica_specs.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

void AddMember(const ReplicaRef& replica, ReplicaSpec* spec) {
  const ReplicaId id(replica.incarnation());
  const bool known = std::any_of(spec->members.begin(), spec->members.end(),
                                 [id](const auto& member) { return member.first == id; });
  if (known) {
    return;
  }
  spec->members.emplace_back(id, NodeId(replica.node_id()));
  spec->discarded = replica.discarded() ? id : spec->discarded;
  if (replica.joined()) {
    spec->joined.push_back(id);
  }
}

// Nothing when the node owns none of the replicas. `founders`: how many the group began with.
std::optional<ReplicaSpec> SpecOf(const PartitionPlacement& placement, size_t founders,
                                  NodeId node_id) {
  ReplicaSpec spec;
  spec.group = GroupId(placement.group_id());
  spec.placement_epoch = placement.epoch();
  spec.moving = placement.coming_size() > 0;
  // Where a move goes comes first: leadership is wanted there.
  const auto& target = placement.coming().empty() ? placement.replicas() : placement.coming();
  for (const ReplicaRef& replica : target) {
    AddMember(replica, &spec);
    spec.target_voters.emplace_back(replica.incarnation());
  }
  for (const ReplicaRef& replica : placement.replicas()) {
    AddMember(replica, &spec);
  }
  std::sort(spec.joined.begin(), spec.joined.end());
  std::sort(spec.target_voters.begin(), spec.target_voters.end());
  for (const ReplicaRef& replica : placement.read_replicas()) {  // incarnations only grow
    spec.read_replicas.emplace_back(replica.incarnation(), replica.node_id());
  }
  if (const ReplicaRef* const own = ReplicaOn(node_id, placement.read_replicas())) {
    spec.self = ReplicaId(own->incarnation());
    spec.founding = false;
    return spec;
  }
  // During a rebuild this node has two members. The first is the incoming one.
  const auto self = std::find_if(spec.members.begin(), spec.members.end(),
                                 [node_id](const auto& each) { return each.second == node_id; });
  if (self == spec.members.end()) {
    return std::nullopt;
  }
  spec.self = self->first;
  for (const auto* replicas : {&placement.replicas(), &placement.coming()}) {
    for (const ReplicaRef& replica : *replicas) {
      if (replica.incarnation() == spec.self.value()) {
        spec.recovered_from = ReplicaId(replica.recovered_from());
      }
    }
  }
  // The first configuration is known while all of it is here. Without one of the founders the rest
  // of them, never having begun, could elect a leader of an empty log among themselves.
  const bool joined = std::binary_search(spec.joined.begin(), spec.joined.end(), spec.self);
  spec.founding = !joined && spec.members.size() - spec.joined.size() == founders;
  return spec;
}

size_t FoundersOf(const kv::v1::Keyspace& keyspace, const PartitionPlacement& placement) {
  if (placement.era() != 0) {
    return 1;  // it was recovered
  }
  return keyspace.first_replicas() != 0 ? keyspace.first_replicas() : keyspace.policy().replicas();
}

// Of a quorum keyspace's partition: one for each owner on the node. There are two while a damaged
// one is rebuilt beside itself.
std::vector<ReplicaSpec> OwnerSpecsOf(const PartitionPlacement& placement, NodeId node_id,
                                      const std::set<NodeId>& removed) {
  std::map<ReplicaId, NodeId> owners;
  for (const auto* replicas : {&placement.replicas(), &placement.coming()}) {
    for (const ReplicaRef& replica : *replicas) {
      owners.emplace(replica.incarnation(), replica.node_id());
    }
  }
  std::vector<ReplicaSpec> specs;
  for (const auto& [owner, node] : owners) {
    if (node != node_id) {
      continue;
    }
    ReplicaSpec& spec = specs.emplace_back();
    spec.owner = true;
    spec.self = owner;
    spec.group = GroupOfOwner(owner);
    spec.placement_epoch = placement.epoch();
    spec.members.emplace_back(owner, node);
    spec.target_voters.push_back(owner);
    for (const auto& [other, other_node] : owners) {
      // Do not wait for replies from removed nodes.
      if (other_node != node_id && !removed.contains(other_node)) {
        spec.other_owners.emplace_back(other, other_node);
      }
    }
  }
  return specs;
}

void AddRegions(const internal::v1::ClusterState& state, const kv::v1::KeyspacePolicy& policy,
                NodeId self, ReplicaSpec* spec) {
  const auto rank = [&](NodeId node) {
    return RankOfRegion(policy.regions(), RegionOfNode(state, node.value()));
  };
  for (const auto& [member, node] : spec->members) {
    spec->members_in_better_regions += rank(node) < rank(self) ? 1 : 0;
  }
  if (HasRegionalQuorums(policy)) {
    spec->region_owners.push_back(spec->self);
    for (const auto& [owner, node] : spec->other_owners) {
      if (rank(node) == rank(self)) {
        spec->region_owners.push_back(owner);
      }
    }
  }
}

// A copy reads the changes of its source. After the cutover, watches read those of both sides for
// as long as the former partitions are kept.
uint64_t ChangesMsOf(const kv::v1::Keyspace& keyspace, bool has_hidden_copy) {
  const bool is_read = IsQuorum(keyspace) ? keyspace.copy().target_id() != 0
                                          : has_hidden_copy || ParentIdOf(keyspace) != 0 ||
                                                !keyspace.backups().empty();
  return std::max(keyspace.policy().changes_ms(), is_read ? kBackupKeepMs : 0);
}

CacheSpec CacheSpecOf(const kv::v1::Keyspace& keyspace) {
  const kv::v1::KeyspacePolicy& policy = keyspace.policy();
  if (!IsCache(policy)) {
    return {};
  }
  return {.share_bytes = std::max<uint64_t>(policy.budget_bytes() / policy.partitions(), 1),
          .by_frequency = policy.evict() == kv::v1::EVICTION_LFU,
          .only_ttl = policy.evict_only_ttl(),
          .is_redis = IsRedis(policy),
          .is_hidden = IsHidden(keyspace)};
}

ReplicaSpec HintSpecOf(NodeId node_id) {
  ReplicaSpec spec;
  spec.owner = true;
  spec.self = HintOwnerOf(node_id);
  spec.group = GroupOfOwner(spec.self);
  spec.members.emplace_back(spec.self, node_id);
  spec.target_voters.push_back(spec.self);
  return spec;
}

std::set<NodeId> RemovedNodesOf(const internal::v1::ClusterState& state) {
  std::set<NodeId> removed;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (record.node().removed()) {
      removed.emplace(record.node().node_id());
    }
  }
  return removed;
}

}  // namespace

bool KeepsHints(const internal::v1::ClusterState& state) {
  return std::any_of(state.keyspaces().begin(), state.keyspaces().end(), [](const auto& keyspace) {
    return IsSloppy(keyspace.policy()) || IsSloppy(keyspace.change().from());
  });
}

std::vector<ReplicaSpec> SpecsOf(const internal::v1::ClusterState& state, NodeId node_id,
                                 bool had_hints) {
  std::vector<ReplicaSpec> specs;
  const internal::v1::NodeRecord* const node = FindNode(state, node_id);
  if (node != nullptr && node->node().removed()) {
    return specs;
  }
  if (had_hints || KeepsHints(state)) {
    specs.push_back(HintSpecOf(node_id));
  }
  const std::set<NodeId> removed = RemovedNodesOf(state);
  const auto meta = PlacementOf(state, kMetaGroup.value());
  if (auto spec = SpecOf(*meta, kMetaFounders, node_id)) {
    // The cluster state must be correct where clocks are unreliable. It is rarely read.
    spec->lease_enabled = false;
    specs.push_back(*std::move(spec));
  }
  std::set<uint64_t> copied;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    copied.insert(ParentIdOf(keyspace));
  }
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      // Of a large cluster's partitions a node has few, and this runs with each change of the
      // state.
      if (!HoldsReplica(node_id, placement)) {
        continue;
      }
      std::vector<ReplicaSpec> here;
      if (IsQuorum(keyspace)) {
        here = OwnerSpecsOf(placement, node_id, removed);
      } else if (auto spec = SpecOf(placement, FoundersOf(keyspace, placement), node_id)) {
        here.push_back(*std::move(spec));
      }
      for (ReplicaSpec& spec : here) {
        spec.keyspace_id = keyspace.keyspace_id();
        spec.keyspace = keyspace.name();
        spec.partition = placement.partition();
        spec.era = EraOf(keyspace, placement);
        // An owner is its group's only voter, so its lease trusts no clock.
        spec.lease_enabled = spec.owner || keyspace.policy().lease() != kv::v1::LEASE_USE_OFF;
        spec.changes_ms = ChangesMsOf(keyspace, copied.contains(keyspace.keyspace_id()));
        spec.needs_load = !spec.owner && NeedsLoad(keyspace, placement);
        spec.value_bytes_max = keyspace.policy().value_bytes_max();
        spec.buffered =
            IsBuffered(keyspace.policy()) && !IsRestoring(keyspace) && !IsCopyTarget(keyspace);
        // Once all have synced what they had, a loss of power costs nothing any more.
        spec.was_buffered =
            IsBuffered(keyspace.change().from()) && !keyspace.change().catching_up();
        spec.routing = RoutingRuleOf(keyspace);
        spec.cache = CacheSpecOf(keyspace);
        if (!keyspace.policy().regions().empty()) {
          AddRegions(state, keyspace.policy(), node_id, &spec);
        }
        specs.push_back(std::move(spec));
      }
    }
  }
  return specs;
}

ReplicaSpec FounderMetaSpec() {
  ReplicaSpec spec;
  spec.group = kMetaGroup;
  spec.self = kFounderMetaReplica;
  spec.members.emplace_back(kFounderMetaReplica, kFounderNode);
  spec.target_voters.push_back(kFounderMetaReplica);
  return spec;
}

}  // namespace quorate
