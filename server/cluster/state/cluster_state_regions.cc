#include "server/cluster/state/cluster_state_regions.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

absl::Status CheckNewReadReplica(const ClusterState& state, const kv::v1::Keyspace& keyspace,
                                 const PartitionPlacement& placement, NodeId node) {
  // A sole voter runs on after its disk was rolled back, and would leave a read replica ahead.
  if (!placement.coming().empty() || placement.replicas_size() < 2) {
    return InvalidField("group_id", fmt::format("group {} is moving, or has only one replica",
                                                placement.group_id()));
  }
  const internal::v1::NodeRecord* const record = FindNode(state, node);
  if (record == nullptr || record->node().drained() || HoldsReplica(node, placement) ||
      ReplicasIn(keyspace.policy().read_replicas(), RegionOfZone(record->node().zone())) == 0) {
    return InvalidField("to_node", fmt::format("node {} cannot take a read replica of group {}",
                                               node.value(), placement.group_id()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckRegionOfReplica(const std::string& field, const ClusterState& state,
                                  const RegionCounts& regions,
                                  const google::protobuf::RepeatedPtrField<ReplicaRef>& replicas,
                                  uint64_t node) {
  if (regions.empty()) {
    return absl::OkStatus();
  }
  const std::string_view region = RegionOfNode(state, node);
  const auto there = std::ranges::count_if(replicas, [&](const ReplicaRef& replica) {
    return RegionOfNode(state, replica.node_id()) == region;
  });
  if (const uint32_t wanted = ReplicasIn(regions, region); std::cmp_greater(there, wanted)) {
    return InvalidField(
        field,
        fmt::format("node {} is {} the keyspace's regions {}: choose another node, or change "
                    "them (kvctl keyspace alter --regions)",
                    node, wanted == 0 ? "outside" : "in a region that has its share of",
                    RegionsText(regions)));
  }
  return absl::OkStatus();
}

absl::Status CheckRegionsHaveNodes(const ClusterState& state, const kv::v1::KeyspacePolicy& policy,
                                   const kv::v1::KeyspacePolicy& before) {
  for (const auto& [field, wanted, had] :
       {std::tuple("policy.regions", &policy.regions(), &before.regions()),
        std::tuple("policy.read_replicas", &policy.read_replicas(), &before.read_replicas())}) {
    for (const kv::v1::RegionCount& region : *wanted) {
      const uint32_t nodes = UndrainedNodeCount(state, region.name());
      if (region.replicas() > std::max(nodes, ReplicasIn(*had, region.name()))) {
        return InvalidField(
            field, fmt::format("{0}={1} needs as many nodes in that region, and it has {2}: start "
                               "nodes with --zone {0}/NAME, or name other regions",
                               region.name(), region.replicas(), nodes));
      }
    }
  }
  return absl::OkStatus();
}

bool SortByRegion(const ClusterState& state, const RegionCounts& regions,
                  PartitionPlacement* placement) {
  const auto rank = [&](const ReplicaRef& replica) {
    return regions.empty() ? 0 : RankOfRegion(regions, RegionOfNode(state, replica.node_id()));
  };
  bool has_changed = false;
  for (auto* const replicas : {placement->mutable_replicas(), placement->mutable_coming()}) {
    for (auto next = replicas->begin(); next != replicas->end(); ++next) {
      const auto place = std::ranges::upper_bound(replicas->begin(), next, rank(*next), {}, rank);
      has_changed = has_changed || place != next;
      std::rotate(place, next, next + 1);
    }
  }
  return has_changed;
}

bool IsBoundToRegion(const ClusterState& state, NodeId node) {
  return std::ranges::any_of(state.keyspaces(), [node](const kv::v1::Keyspace& keyspace) {
    return !keyspace.policy().regions().empty() &&
           std::ranges::any_of(keyspace.partitions(), [node](const PartitionPlacement& each) {
             return HoldsReplica(node, each);
           });
  });
}

absl::Status ApplyChangeReadReplica(ClusterState* state,
                                    const internal::v1::ChangeReadReplica& change) {
  const MutableGroupPlace place = FindGroupPlace(state, change.group_id());
  if (place.placement == nullptr) {
    return absl::OkStatus();  // its keyspace is gone
  }
  PartitionPlacement& placement = *place.placement;
  auto& read_replicas = *placement.mutable_read_replicas();
  const NodeId to(change.to_node());
  const auto leaving = std::ranges::find(read_replicas, change.leaving(), &ReplicaRef::incarnation);
  if (to.IsZero() ? leaving == read_replicas.end() : ReplicaOn(to, read_replicas) != nullptr) {
    return absl::OkStatus();
  }
  if (placement.epoch() != change.placement_epoch()) {
    return absl::AbortedError(fmt::format("planned on placement epoch {}, group {} is at {}",
                                          change.placement_epoch(), change.group_id(),
                                          placement.epoch()));
  }
  if (to.IsZero()) {
    read_replicas.erase(leaving);
    for (ReplicaRef& other : read_replicas) {
      other.set_replaces(other.replaces() == change.leaving() ? 0 : other.replaces());
    }
  } else {
    RETURN_IF_ERROR(CheckNewReadReplica(*state, *place.keyspace, placement, to));
    const uint64_t replaces = leaving == read_replicas.end() ? 0 : change.leaving();
    ReplicaRef& added = *read_replicas.Add();
    added.set_node_id(to.value());
    added.set_incarnation(state->next_incarnation());
    added.set_joined(true);
    added.set_replaces(replaces);
    state->set_next_incarnation(state->next_incarnation() + 1);
  }
  placement.set_epoch(placement.epoch() + 1);
  state->set_epoch(state->epoch() + 1);
  return absl::OkStatus();
}

}  // namespace quorate
