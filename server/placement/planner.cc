#include "server/placement/planner.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "server/placement/leader_balance.h"
#include "server/placement/node_list.h"
#include "server/placement/node_loads.h"
#include "server/placement/plan_notes.h"
#include "server/placement/preference_list.h"
#include "server/placement/replica_placer.h"
#include "server/placement/ring.h"

namespace quorate {
namespace {

// Exchanges that all searches for chains of one plan may look at; about a second. Chains are needed
// where zones of very different sizes meet weights, and end sooner by far.
constexpr uint64_t kPlanWorkMax = 100'000'000;

absl::Status CheckNodes(const std::vector<PlacementNode>& nodes) {
  for (size_t i = 1; i < nodes.size(); ++i) {
    if (nodes[i].node_id == nodes[i - 1].node_id) {
      return absl::InvalidArgumentError(
          fmt::format("node {} appears twice", nodes[i].node_id.value()));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckKeyspace(size_t nodes, size_t partitions, uint32_t replicas) {
  if (!std::has_single_bit(partitions)) {
    return absl::InvalidArgumentError(
        fmt::format("partitions: {} is not a power of two", partitions));
  }
  if (replicas == 0) {
    return absl::InvalidArgumentError("replicas: must be at least 1");
  }
  if (nodes < replicas) {
    return absl::FailedPreconditionError(fmt::format(
        "replicas: {} copies on distinct nodes are wanted, and the cluster has {} {}. Start {} "
        "more, or ask for fewer replicas",
        replicas, nodes, nodes == 1 ? "node" : "nodes", replicas - nodes));
  }
  return absl::OkStatus();
}

// The load of the keyspaces that are already placed.
struct Existing {
  std::vector<uint64_t> replicas;  // by node, as `leads`
  std::vector<uint64_t> leads;
  PartitionCounts partitions{};
};

Existing Count(const NodeList& nodes, const std::vector<PartitionOwners>& existing) {
  Existing count{.replicas = std::vector<uint64_t>(nodes.size()),
                 .leads = std::vector<uint64_t>(nodes.size())};
  for (const PartitionOwners& owners : existing) {
    uint32_t there = 0;
    for (auto owner = owners.begin(); owner != owners.end(); ++owner) {
      const std::optional<NodeIndex> index = nodes.IndexOf(*owner);
      if (!index.has_value() || std::find(owners.begin(), owner, *owner) != owner) {
        continue;
      }
      ++there;
      ++count.replicas[*index];
      // Where the first one's node is gone another one leads, and which is not known here.
      count.leads[*index] += uint64_t{owner == owners.begin()};
    }
    ++count.partitions[there];
  }
  return count;
}

std::vector<std::vector<NodeIndex>> PlaceAll(const NodeList& nodes, const KeyspaceToPlace& keyspace,
                                             const std::set<NodeId>& full, NodeLoads* loads) {
  const ZoneTree tree(nodes.nodes());
  const std::vector<bool> takes(nodes.size(), true);
  EligibleNodes eligible{.with_last_resorts = takes, .zones_first = !full.empty()};
  for (const PlacementNode& node : nodes.nodes()) {
    eligible.with_space.push_back(!full.contains(node.node_id));
  }
  uint64_t work_left = kPlanWorkMax;
  ReplicaPlacer placer(tree, takes, loads, &work_left);
  const Ring ring(nodes.nodes());
  for (uint32_t partition = 0; partition < keyspace.partitions; ++partition) {
    Ring::Walk walk(ring, PreferenceStart(keyspace.keyspace_id, partition, keyspace.partitions));
    placer.Complete({}, keyspace.replicas, eligible, [&] { return *nodes.IndexOf(walk.Next()); });
  }
  placer.Balance();
  std::vector<std::vector<NodeIndex>> partitions;
  for (const CompletedPartition& at : placer.partitions()) {
    partitions.push_back(at.owners);
  }
  return partitions;
}

// Leaves out the full nodes if the others suffice, so that they get no share.
std::vector<PlacementNode> Needed(const std::vector<PlacementNode>& nodes,
                                  const std::set<NodeId>& full, uint32_t replicas) {
  if (full.empty()) {
    return nodes;
  }
  const std::vector<bool> all(nodes.size(), true);
  std::vector<bool> has_space;
  for (const PlacementNode& node : nodes) {
    has_space.push_back(!full.contains(node.node_id));
  }
  const ZoneTree tree(nodes);
  ZoneUse use(tree);
  for (; replicas > 0; --replicas) {
    const NodeIndex best = BestPlace(use, has_space, nullptr, 0);
    if (best == nodes.size() || use.Compare(BestPlace(use, all, nullptr, 0), best) < 0) {
      return nodes;
    }
    use.Add(best);
  }
  std::vector<PlacementNode> with_space = nodes;
  std::erase_if(with_space, [&full](const auto& node) { return full.contains(node.node_id); });
  return with_space;
}

}  // namespace

absl::StatusOr<KeyspacePlan> PlanKeyspace(const std::vector<PlacementNode>& nodes,
                                          const std::vector<PartitionOwners>& existing,
                                          const KeyspaceToPlace& keyspace,
                                          const std::set<NodeId>& full) {
  if (absl::Status status = CheckKeyspace(nodes.size(), keyspace.partitions, keyspace.replicas);
      !status.ok()) {
    return status;
  }
  const NodeList list(Needed(nodes, full, keyspace.replicas));
  if (absl::Status status = CheckNodes(list.nodes()); !status.ok()) {
    return status;
  }
  Existing there = Count(list, existing);
  there.partitions[keyspace.replicas] += keyspace.partitions;
  NodeLoads loads({.bounds = ComputeLoadBounds(list.nodes(), there.partitions),
                   .replicas = std::move(there.replicas)});
  const std::vector<LoadBounds> own =
      ComputeLoadBounds(list.nodes(), {{keyspace.replicas, keyspace.partitions}});
  loads.BeginKeyspace({.bounds = own, .replicas = std::vector<uint64_t>(list.size())});
  std::vector<std::vector<NodeIndex>> partitions = PlaceAll(list, keyspace, full, &loads);
  LeaderBalance leaders(own, loads.bounds(), std::move(there.leads), &partitions);
  leaders.Balance();

  KeyspacePlan plan;
  for (const std::vector<NodeIndex>& owners : partitions) {
    PartitionOwners& ids = plan.partitions.emplace_back();
    for (const NodeIndex owner : owners) {
      ids.push_back(list.IdOf(owner));
    }
  }
  for (NodeIndex i = 0; i < list.size(); ++i) {
    const LoadBounds& bounds = loads.bounds()[i];
    plan.loads.push_back({.node_id = list.IdOf(i),
                          .replicas = loads.load(i),
                          .leaders = leaders.leads(i),
                          .fair_share = bounds.fair_share,
                          .least = bounds.least,
                          .most = bounds.most,
                          .leader_share = bounds.leader_share});
  }
  plan.notes = ExplainPlan(list.nodes(), loads.bounds(), plan.loads);
  return plan;
}

}  // namespace quorate
