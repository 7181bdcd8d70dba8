#include "server/cluster/planning/placed_keyspaces.h"

#include <algorithm>
#include <iterator>

#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

PartitionOwners TargetReadReplicas(const PartitionPlacement& placement) {
  PartitionOwners owners;
  for (const ReplicaRef& replica : placement.read_replicas()) {
    if (SuccessorOf(replica, placement) == nullptr) {
      owners.emplace_back(replica.node_id());
    }
  }
  return owners;
}

// Adds one partition to a part, in which it has these `owners`.
void AddPartition(const PartitionPlacement& placement, PartitionOwners owners,
                  const NodeConditions& nodes, const DiskCapacities& disks, PlacedKeyspace* part) {
  const auto partition = static_cast<uint32_t>(part->partitions.size());
  const bool has_surplus = owners.size() > part->replicas;
  part->partitions.push_back(std::move(owners));
  part->bytes.push_back(disks.BytesOf(placement.group_id()));
  if (!part->of_read_replicas && disks.IsInNeed(placement.group_id())) {
    part->in_need.insert(partition);
  }
  if (!has_surplus) {
    return;  // only a partition with a surplus needs `unfit`
  }
  for (const ReplicaRef& replica :
       part->of_read_replicas ? placement.read_replicas() : placement.replicas()) {
    if (!nodes.IsFit(replica) || (part->of_read_replicas && !nodes.IsFilled(replica))) {
      part->unfit.emplace(partition, replica.node_id());
    }
  }
}

// Appends a part for each region, and one for the replicas outside them if there are any.
void AddParts(const Keyspace& keyspace, const RegionCounts& regions, bool of_read_replicas,
              const NodeConditions& nodes, const DiskCapacities& disks,
              std::vector<PlacedKeyspace>* parts) {
  for (int rank = 0; rank <= regions.size(); ++rank) {
    const bool is_outside = rank == regions.size();
    PlacedKeyspace part{.keyspace_id = keyspace.keyspace_id(),
                        .replicas = is_outside ? 0 : regions[rank].replicas(),
                        .partitions = {},
                        .has_leaders = rank == 0 && !of_read_replicas && !IsQuorum(keyspace),
                        .region = is_outside ? "" : regions[rank].name(),
                        .of_read_replicas = of_read_replicas};
    bool has_any = false;
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      PartitionOwners owners =
          of_read_replicas ? TargetReadReplicas(placement) : TargetOwners(placement);
      std::erase_if(
          owners, [&](NodeId node) { return RankOfRegion(regions, nodes.RegionOf(node)) != rank; });
      has_any = has_any || !owners.empty();
      AddPartition(placement, std::move(owners), nodes, disks, &part);
    }
    if (has_any || !is_outside) {
      parts->push_back(std::move(part));
    }
  }
}

// Returns a sentence that names nodes with failed disks, which would otherwise seem eligible.
std::string FailedDisksNote(const std::vector<FleetNode>& fleet, const NodeConditions& nodes,
                            const std::string& region) {
  std::vector<NodeId> failed;
  for (const FleetNode& each : fleet) {
    if (each.use == NodeUse::kKeeps && each.node.IsIn(region) &&
        nodes.ObservationOf(each.node.node_id).disk.failed) {
      failed.push_back(each.node.node_id);
    }
  }
  return failed.empty() ? "" : ". A disk has failed on " + NamesOf(failed);
}

}  // namespace

PartitionOwners TargetOwners(const PartitionPlacement& placement) {
  PartitionOwners owners;
  for (const ReplicaRef& replica :
       placement.coming().empty() ? placement.replicas() : placement.coming()) {
    owners.emplace_back(replica.node_id());
  }
  return owners;
}

const ReplicaRef* SuccessorOf(const ReplicaRef& read_replica, const PartitionPlacement& placement) {
  const auto found = std::ranges::find(placement.read_replicas(), read_replica.incarnation(),
                                       &ReplicaRef::replaces);
  return found == placement.read_replicas().end() ? nullptr : &*found;
}

std::vector<PlacedKeyspace> AsPlaced(const Keyspace& keyspace, const NodeConditions& nodes,
                                     const DiskCapacities& disks) {
  const kv::v1::KeyspacePolicy& policy = keyspace.policy();
  std::vector<PlacedKeyspace> parts;
  if (policy.regions().empty()) {
    parts.push_back({.keyspace_id = keyspace.keyspace_id(),
                     .replicas = policy.replicas(),
                     .partitions = {},
                     .has_leaders = !IsQuorum(keyspace)});
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      AddPartition(placement, TargetOwners(placement), nodes, disks, &parts.back());
    }
  } else {
    AddParts(keyspace, policy.regions(), /*of_read_replicas=*/false, nodes, disks, &parts);
  }
  if (!keyspace.policy().read_replicas().empty() ||
      std::ranges::any_of(keyspace.partitions(), &PartitionPlacement::read_replicas_size)) {
    AddParts(keyspace, IsHidden(keyspace) ? RegionCounts() : policy.read_replicas(),
             /*of_read_replicas=*/true, nodes, disks, &parts);
  }
  return parts;
}

ReplacementPlan ReplacementPlanFor(const NodeConditions& nodes, const DiskCapacities& disks,
                                   Avoid avoid) {
  std::vector<FleetNode> fleet;
  for (const internal::v1::NodeRecord& record : nodes.state().nodes()) {
    const kv::v1::Node& node = record.node();
    const NodeId node_id(node.node_id());
    const NodeObservation& seen = nodes.ObservationOf(node_id);
    const bool takes = avoid == Avoid::kLostNodes ? !seen.IsLost() : seen.IsAvailable();
    fleet.push_back({.node = {.node_id = node_id, .zone = node.zone(), .weight = node.weight()},
                     .use = nodes.IsDrained(node_id) ? NodeUse::kLeaves
                            : takes                  ? NodeUse::kTakes
                                                     : NodeUse::kKeeps,
                     .capacity = disks.CapacityOn(node_id)});
  }
  std::vector<PlacedKeyspace> keyspaces;
  for (const Keyspace& keyspace : nodes.state().keyspaces()) {
    std::ranges::move(AsPlaced(keyspace, nodes, disks), std::back_inserter(keyspaces));
  }
  ReplacementPlan plan = PlanReplacements(fleet, keyspaces);
  for (Unplaced& unplaced : plan.unplaced) {
    unplaced.why += FailedDisksNote(fleet, nodes, unplaced.region);
  }
  return plan;
}

ClusterNeeds NeedsOf(const NodeConditions& nodes, const DiskCapacities& disks) {
  ReplacementPlan plan = ReplacementPlanFor(nodes, disks, Avoid::kLostNodes);
  ClusterNeeds needs;
  const auto need_of = [&needs](const auto& entry) -> ReplicaNeed& {
    ReplicaNeeds& kind = entry.of_read_replica ? needs.read_replicas : needs.replicas;
    return kind[{entry.keyspace_id, entry.partition}];
  };
  for (const PlannedReplacement& planned : plan.replacements) {
    const ReplicaMove& move = planned.move;
    ReplicaNeed& need = need_of(move);
    if (planned.reason == MoveReason::kLacks) {
      need.lacking.push_back(move.to);
    } else if (planned.reason == MoveReason::kLeaves) {
      need.leaving.emplace_back(move.from, move.to);
    } else if (planned.reason == MoveReason::kSurplus) {
      need.surplus.push_back(move.from);
    } else {
      need.spread = move;
    }
  }
  for (Unplaced& unplaced : plan.unplaced) {
    need_of(unplaced).why_unplaced = std::move(unplaced.why);
  }
  return needs;
}

}  // namespace quorate
