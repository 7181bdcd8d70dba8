#include "server/cluster/controllers/plan_keyspace.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/placed_keyspaces.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/cluster_state_regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/placement/planner.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

// A node that is silent for longer is not just restarting.
constexpr Duration kRestartMax = std::chrono::minutes(1);

// Returns true if partitions stay available with one replica missing.
bool MayMissOne(const kv::v1::KeyspacePolicy& policy) {
  const uint32_t replicas = policy.replicas();
  if (HasRegionalQuorums(policy)) {
    return std::ranges::all_of(policy.regions(),
                               [](const auto& each) { return each.replicas() >= 3; });
  }
  return replicas >= 3 && (policy.replication() != kv::v1::REPLICATION_QUORUM ||
                           (OwnersIn(policy.write_quorum(), replicas) < replicas &&
                            OwnersIn(policy.read_quorum(), replicas) < replicas));
}

// Returns the region's live nodes. It returns all if too few are live, or if a single silent node
// may just be restarting: its share would otherwise move there late or never.
std::vector<PlacementNode> NodesFor(const ClusterView& view, const Liveness& liveness,
                                    const kv::v1::KeyspacePolicy& policy,
                                    const kv::v1::RegionCount& region, MonotonicTime now) {
  // Repair would at once move what is placed on a node that it has replaced.
  const std::chrono::milliseconds replace_after(view.state().settings().replace_after_ms());
  const Duration restart_max =
      replace_after.count() == 0 ? kRestartMax : std::min<Duration>(kRestartMax, replace_after);
  size_t restarting = 0;
  std::vector<PlacementNode> all;
  std::vector<PlacementNode> live;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const kv::v1::Node& node = record.node();
    if (node.drained() || (!region.name().empty() && RegionOfZone(node.zone()) != region.name())) {
      continue;
    }
    const NodeId node_id(node.node_id());
    all.push_back({.node_id = node_id, .zone = node.zone(), .weight = node.weight()});
    if (liveness.DiskOf(node_id).failed) {
      continue;
    }
    // A node that has just joined counts too, even before its first heartbeat.
    if (liveness.SeemsAlive(node_id)) {
      live.push_back(all.back());
    } else if (const auto heard = liveness.Of(node_id);
               heard && now - heard->last_heard <= restart_max) {
      ++restarting;
    }
  }
  const bool one_restarts = restarting == 1 && live.size() + 1 == all.size();
  return live.size() < region.replicas() || (one_restarts && MayMissOne(policy)) ? all : live;
}

// Finds the full nodes, comparing only these. It ignores incoming moves, because only the meta
// leader knows their sizes.
std::set<NodeId> FullAmong(const std::vector<PlacementNode>& nodes, const ClusterView& view,
                           const Liveness& liveness) {
  NodeObservations observed;
  for (const PlacementNode& node : nodes) {
    observed[node.node_id].disk = liveness.DiskOf(node.node_id);
  }
  return DiskCapacities(view.state(), observed).FullNodes();
}

std::vector<PartitionOwners> OwnersOfAll(const ClusterView& view) {
  std::vector<PartitionOwners> existing;
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      existing.push_back(TargetOwners(placement));
    }
  }
  return existing;
}

// Gives each partition its replicas in the region. One without a name stands for the whole cluster.
absl::Status PlaceIn(const kv::v1::RegionCount& region, const ClusterView& view,
                     const Liveness& liveness, MonotonicTime now, kv::v1::Keyspace* keyspace) {
  const std::vector<PlacementNode> nodes =
      NodesFor(view, liveness, keyspace->policy(), region, now);
  const std::set<NodeId> full = FullAmong(nodes, view, liveness);
  for (const NodeId node : full) {
    LogInfo("plan_keyspace/disk_full", {{"keyspace", keyspace->name()}, {"node", node.value()}});
  }
  const auto plan = PlanKeyspace(nodes, OwnersOfAll(view),
                                 {.keyspace_id = view.state().next_keyspace_id(),
                                  .partitions = keyspace->policy().partitions(),
                                  .replicas = region.replicas()},
                                 full);
  if (!plan.ok()) {
    return MakeError(kv::v1::REASON_INTERNAL_FAULT, kv::v1::OUTCOME_NOT_DONE,
                     "the planner failed: " + std::string(plan.status().message()));
  }
  for (const std::string& note : plan->notes) {
    LogInfo("plan_keyspace/note", {{"keyspace", keyspace->name()}, {"note", note}});
  }
  for (kv::v1::PartitionPlacement& placement : *keyspace->mutable_partitions()) {
    for (const NodeId owner : plan->partitions[placement.partition()]) {
      placement.add_replicas()->set_node_id(owner.value());
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<kv::v1::Keyspace> PlanNewKeyspace(const ClusterView& view, const Liveness& liveness,
                                                 MonotonicTime now, const std::string& name,
                                                 const kv::v1::KeyspacePolicy& policy) {
  // A copy does not wait for the nodes of the read replicas that the keyspace names already.
  kv::v1::KeyspacePolicy before;
  if (const kv::v1::Keyspace* const source = view.keyspace(name)) {
    *before.mutable_read_replicas() = source->policy().read_replicas();
  }
  RETURN_IF_ERROR(CheckRegionsHaveNodes(view.state(), policy, before));
  RETURN_IF_ERROR(CheckEnoughNodes(policy, UndrainedNodeCount(view.state())));
  kv::v1::Keyspace keyspace;
  keyspace.set_name(name);
  *keyspace.mutable_policy() = policy;
  for (uint32_t partition = 0; partition < policy.partitions(); ++partition) {
    keyspace.add_partitions()->set_partition(partition);
  }
  RegionCounts regions = policy.regions();
  if (regions.empty()) {
    regions.Add()->set_replicas(policy.replicas());
  }
  for (const kv::v1::RegionCount& region : regions) {
    RETURN_IF_ERROR(PlaceIn(region, view, liveness, now, &keyspace));
  }
  return keyspace;
}

absl::StatusOr<std::optional<internal::v1::ClusterCommand>> PlanCreation(const ClusterView& view,
                                                                         const Liveness& liveness,
                                                                         MonotonicTime now,
                                                                         kv::v1::Keyspace wanted) {
  const auto& state = view.state();
  RETURN_IF_ERROR(CheckKnownAtLevel(wanted.policy(), view.feature_level()));
  // The policy of an older backup.
  if (wanted.restoring() && view.feature_level() >= kSafeDefaultsFrom &&
      HasUnchosenLease(wanted.policy())) {
    wanted.mutable_policy()->set_lease(kv::v1::LEASE_USE_OFF);
  }
  const absl::StatusOr<bool> exists = ExistsAlready(state, wanted);
  if (exists.value_or(false)) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(auto planned, exists.ok() ? PlanNewKeyspace(view, liveness, now, wanted.name(),
                                                               wanted.policy())
                                             : exists.status());
  planned.clear_policy();  // merging would repeat its regions
  planned.MergeFrom(wanted);
  const bool any_was_dropped =
      state.next_keyspace_id() > static_cast<uint64_t>(state.keyspaces_size()) + 1 ||
      std::ranges::any_of(state.keyspaces(), IsHidden);
  if (any_was_dropped) {
    planned.set_first_policy_epoch(state.epoch() + 1);  // no policy epoch outgrows the state's
  }
  internal::v1::ClusterCommand command;
  *command.mutable_create_keyspace()->mutable_keyspace() = std::move(planned);
  command.mutable_create_keyspace()->set_planned_epoch(view.epoch());
  return command;
}

}  // namespace quorate
