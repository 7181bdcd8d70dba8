#include "server/cluster/planning/rebuilds_for_space.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>

#include "fmt/format.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

bool LacksRoom(const ReplicaRef& replica, const NodeConditions& nodes) {
  return nodes.ObservationOf(replica).without_room.contains(replica.incarnation());
}

// Returns by how much a snapshot would enlarge the replica, or nothing if the others are no healthy
// majority. The smallest of the largest majority holds little deleted data, and is unlikely to lag.
std::optional<int64_t> GrowthOf(const ReplicaRef& replica, const PartitionPlacement& placement,
                                const NodeConditions& nodes) {
  std::vector<uint64_t> sizes;
  for (const ReplicaRef& other : placement.replicas()) {
    const std::optional<uint64_t> bytes = nodes.BytesOf(other);
    if (other.node_id() != replica.node_id() && bytes && nodes.IsSound(other) &&
        !LacksRoom(other, nodes) &&
        nodes.ObservationOf(other).disk.state.level != DiskLevel::kExhausted) {
      sizes.push_back(*bytes);
    }
  }
  const auto half = static_cast<size_t>(placement.replicas_size() / 2);
  if (sizes.size() <= half) {
    return std::nullopt;
  }
  std::ranges::sort(sizes, std::greater());
  return static_cast<int64_t>(sizes[half] - nodes.BytesOf(replica).value_or(0));
}

std::string WhyItWaits(NodeId node, bool has_majority) {
  return fmt::format(
      "its replica on node {} needs a snapshot, for which the disk has no room: add disk space{}",
      node.value(),
      has_majority ? " or a node, or delete data" : ", or bring back the other replicas");
}

internal::v1::BeginMove RebuildInPlace(const PartitionPlacement& placement,
                                       const ReplicaRef& replica) {
  internal::v1::BeginMove begin;
  begin.set_group_id(placement.group_id());
  begin.set_placement_epoch(placement.epoch());
  begin.add_leaving(replica.incarnation());
  begin.add_to_nodes(replica.node_id());
  begin.set_discards(true);
  return begin;
}

}  // namespace

std::vector<RebuildForSpace> RebuildsForSpace(const internal::v1::ClusterState& state,
                                              const NodeConditions& nodes, NodeId node) {
  const NodeObservation& seen = nodes.ObservationOf(node);
  if (seen.without_room.empty() || !seen.IsAvailable() || nodes.IsDrained(node)) {
    return {};
  }
  int64_t room = RoomAbove(kDiskUnitsForSnapshots + 2, seen);  // and for the write buffers
  std::vector<RebuildForSpace> lacking;
  std::optional<std::pair<int64_t /*growth*/, RebuildForSpace>> best;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      const bool moves = !placement.coming().empty();
      const ReplicaRef* const replica =
          ReplicaOn(node, moves ? placement.coming() : placement.replicas());
      if (replica == nullptr) {
        continue;
      }
      const std::optional<int64_t> growth = GrowthOf(*replica, placement, nodes);
      if (!LacksRoom(*replica, nodes)) {
        if (growth && Rebuilt(placement) == replica) {
          return {};  // this one is under way
        }
        continue;
      }
      lacking.push_back({.keyspace = &keyspace,
                         .placement = &placement,
                         .rebuild = {.why_not = WhyItWaits(node, growth.has_value())}});
      room -= growth.value_or(0);
      // Without fsync, one power loss would leave the others with no majority, for good.
      const bool is_buffered =
          IsBuffered(keyspace.policy()) || IsBuffered(keyspace.change().from());
      // A rebuilt replica needs a second snapshot if the log was truncated during its first.
      if (growth && (!moves || Rebuilt(placement) == replica) && !is_buffered &&
          nodes.BytesOf(*replica) > uint64_t{kEmptyReplicaBytes} &&
          (!best || *growth < best->first)) {
        best = {*growth, lacking.back()};
        best->second.rebuild = {.begin = RebuildInPlace(placement, *replica)};
      }
    }
  }
  if (best && room >= 0) {
    return {best->second};
  }
  return lacking;
}

}  // namespace quorate
