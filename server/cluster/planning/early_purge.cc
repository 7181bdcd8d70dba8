#include "server/cluster/planning/early_purge.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using kv::v1::Keyspace;

// Purging is no help to a disk unless it adds a tenth to the free space, and frees a thousandth of
// the disk. On a full disk, a single key would pass the first test.
constexpr uint64_t kFreeBytesPerKeptByteMax = 10;
constexpr uint64_t kDiskBytesPerKeptByteMax = 1000;

// Returns whether the node could take a replica of the partition, given enough space.
bool IsSpare(NodeId node, const NodeConditions& nodes,
             const kv::v1::PartitionPlacement& placement) {
  const RegionCounts& regions =
      FindGroupPlace(nodes.state(), placement.group_id()).keyspace->policy().regions();
  const auto surplus_in = [&](std::string_view region) {
    const auto is_there = [&](const auto& replica) { return nodes.RegionOf(replica) == region; };
    return std::ranges::count_if(placement.replicas(), is_there) - ReplicasIn(regions, region);
  };
  const auto can_move_there = [&, to = nodes.RegionOf(node)](const kv::v1::ReplicaRef& replica) {
    const std::string_view from = nodes.RegionOf(replica);
    return nodes.IsDrained(replica) && (from == to || (surplus_in(from) > 0 && surplus_in(to) < 0));
  };
  return !nodes.IsDrained(node) && ReplicaOn(node, placement.replicas()) == nullptr &&
         (regions.empty() || std::ranges::any_of(placement.replicas(), can_move_there));
}

bool HasNodeToMoveTo(const ClusterView& view, const NodeConditions& nodes,
                     const DiskCapacities& disks, const kv::v1::PartitionPlacement& placement) {
  return !placement.coming().empty() ||
         std::ranges::any_of(view.state().nodes(), [&](const auto& record) {
           const NodeId node(record.node().node_id());
           return IsSpare(node, nodes, placement) &&
                  disks.FitOn(node, placement.group_id()) != DiskFit::kNone;
         });
}

// Returns the nodes whose disks are too full for moves, and would gain from a purge.
std::set<NodeId> CrowdedNodes(const ClusterView& view, const NodeConditions& nodes,
                              const DiskCapacities& disks,
                              const std::vector<const Keyspace*>& kept) {
  std::map<NodeId, uint64_t> kept_bytes;
  for (const Keyspace* const keyspace : kept) {
    for (const kv::v1::PartitionPlacement& placement : keyspace->partitions()) {
      for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
        kept_bytes[NodeId(replica.node_id())] +=
            static_cast<uint64_t>(disks.BytesOf(placement.group_id()));
      }
    }
  }
  const auto lacks_space = [&](const kv::v1::PartitionPlacement& placement) {
    const auto is_spare = [&](const auto& record) {
      return IsSpare(NodeId(record.node().node_id()), nodes, placement);
    };
    return std::ranges::any_of(placement.replicas(),
                               [&](const auto& each) { return nodes.IsDrained(each); }) &&
           std::ranges::any_of(view.state().nodes(), is_spare) &&
           !HasNodeToMoveTo(view, nodes, disks, placement);
  };
  const bool drain_lacks_space =
      disks.IsTight() && std::ranges::any_of(view.state().keyspaces(), [&](const Keyspace& each) {
        return std::ranges::any_of(each.partitions(), lacks_space);
      });
  std::set<NodeId> crowded;
  for (const auto& [node, bytes] : kept_bytes) {
    const ReportedDisk& disk = nodes.ObservationOf(node).disk;
    const bool is_full = disk.free_bytes < disk.total_bytes / 100 * (100 - kDiskPercentMax);
    // A node that is dead, or whose store has failed, erases nothing.
    if ((is_full || drain_lacks_space) && disk.total_bytes != 0 &&
        nodes.ObservationOf(node).IsAvailable() &&
        bytes * kDiskBytesPerKeptByteMax > disk.total_bytes &&
        bytes * kFreeBytesPerKeptByteMax > disk.free_bytes) {
      crowded.insert(node);
    }
  }
  return crowded;
}

// Returns whether a keyspace that cannot be purged early needs at least as many nodes.
bool AnotherNeedsAsManyNodes(const ClusterView& view, const Keyspace& kept) {
  return std::ranges::any_of(view.state().keyspaces(), [&kept](const Keyspace& other) {
    return !IsKeptForWatches(other) && other.policy().replicas() >= kept.policy().replicas();
  });
}

std::string WhyPlacementEndsIt(const ClusterView& view, const NodeConditions& nodes,
                               const DiskCapacities& disks, const Keyspace& keyspace,
                               const std::set<NodeId>& crowded) {
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    int left = 0;
    for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
      const kv::v1::Node& node = view.node(NodeId(replica.node_id()))->node();
      if (crowded.contains(NodeId(node.node_id()))) {
        return fmt::format("node {} needs the disk space", node.node_id());
      }
      // The replicas of a dead node wait for a new one if the cluster needs that anyway.
      if (node.drained() && !node.removed() && !HasNodeToMoveTo(view, nodes, disks, placement) &&
          (nodes.ObservationOf(replica).alive || !AnotherNeedsAsManyNodes(view, keyspace))) {
        return fmt::format("no node can take its replica from node {}", node.node_id());
      }
      const bool is_given_up = nodes.IsDrained(replica) && nodes.ObservationOf(replica).IsLost();
      left += node.removed() || is_given_up ? 0 : 1;
    }
    if (IsQuorum(keyspace) ? left == 0 : 2 * left <= placement.replicas_size()) {
      return fmt::format("partition {} has lost too many replicas", placement.partition());
    }
  }
  return "";
}

std::optional<EarlyPurge> FirstInTheWay(const ClusterView& view, const NodeObservations& observed) {
  std::vector<const Keyspace*> kept;
  for (const Keyspace& keyspace : view.state().keyspaces()) {
    if (IsKeptForWatches(keyspace)) {
      kept.push_back(&keyspace);
    }
  }
  if (kept.empty()) {
    return std::nullopt;
  }
  std::ranges::sort(kept, {}, &Keyspace::keyspace_id);
  const DiskCapacities disks(view.state(), observed);
  const NodeConditions nodes(view.state(), observed);
  const std::set<NodeId> crowded = CrowdedNodes(view, nodes, disks, kept);
  for (const Keyspace* const keyspace : kept) {
    std::string why = WhyPlacementEndsIt(view, nodes, disks, *keyspace, crowded);
    if (!why.empty()) {
      return EarlyPurge{.keyspace = keyspace, .why = std::move(why)};
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<EarlyPurge> NextEarlyPurge(const ClusterView& view,
                                         const NodeObservations& observed) {
  auto purge = FirstInTheWay(view, observed);
  if (!purge) {
    return purge;
  }
  NodeObservations all_back = observed;
  for (auto& [node, seen] : all_back) {
    seen.gone = seen.replaced = false;
    seen.disk = seen.disk.failed ? ReportedDisk() : seen.disk;
  }
  purge->rests_on_silence = true;
  return FirstInTheWay(view, all_back).value_or(*purge);
}

}  // namespace quorate
