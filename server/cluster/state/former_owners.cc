#include "server/cluster/state/former_owners.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

namespace {

using internal::v1::ClusterState;

// An empty `region` means all.
std::set<uint64_t> OwnersLeft(const ClusterState& state,
                              const kv::v1::PartitionPlacement& placement,
                              std::string_view region) {
  std::set<uint64_t> left;
  for (const kv::v1::ReplicaRef& owner : placement.replicas()) {
    const internal::v1::NodeRecord* const record = FindNode(state, NodeId(owner.node_id()));
    if ((record == nullptr || !record->node().removed()) &&
        (region.empty() || RegionOfNode(state, owner.node_id()) == region)) {
      left.insert(owner.incarnation());
    }
  }
  return left;
}

std::vector<FormerOwnersNeeded> NeededByRegion(const ClusterState& state,
                                               const RegionCounts& regions,
                                               const kv::v1::PartitionPlacement& placement) {
  const kv::v1::ReplicaRef* const incoming = Retractable(placement);
  const std::string_view own = RegionOfNode(state, incoming == nullptr ? 0 : incoming->node_id());
  std::vector<FormerOwnersNeeded> all;
  for (const kv::v1::RegionCount& region : regions) {
    std::set<uint64_t> left = OwnersLeft(state, placement, region.name());
    const size_t half = (region.replicas() + 1) / 2;
    const size_t needed = std::min(half, left.size());
    all.push_back({.among = std::move(left), .to_read = needed, .to_refuse = needed});
    if (region.name() == own && needed == half) {
      return {all.back()};
    }
  }
  return all;
}

}  // namespace

std::vector<FormerOwnersNeeded> FormerOwnersNeededBy(const ClusterState& state,
                                                     const kv::v1::Keyspace& keyspace,
                                                     const kv::v1::PartitionPlacement& placement) {
  if (HasRegionalQuorums(keyspace.policy())) {
    return NeededByRegion(state, keyspace.policy().regions(), placement);
  }
  const std::set<uint64_t> left = OwnersLeft(state, placement, "");
  const auto owners = static_cast<uint32_t>(placement.replicas_size());
  // The smallest write and read quorums that may have been used.
  uint32_t wrote = owners;
  uint32_t read = owners;
  const auto count = [&](const kv::v1::KeyspacePolicy& policy) {
    wrote = std::min(wrote, OwnersIn(policy.write_quorum(), owners));
    read = std::min(read, OwnersIn(policy.read_quorum(), owners));
  };
  count(keyspace.policy());
  if (keyspace.has_change()) {
    count(keyspace.change().from());
  }
  return {{.among = left,
           .to_read = std::min<size_t>(owners - wrote + 1, left.size()),
           .to_refuse = std::min<size_t>(owners - std::min(wrote, read) + 1, left.size())}};
}

const kv::v1::ReplicaRef* LeavingBufferedOwner(const kv::v1::Keyspace& keyspace,
                                               const kv::v1::PartitionPlacement& move) {
  const std::vector<NodeId> leaving = NodesLeaving(move);
  const bool buffered = IsBuffered(keyspace.policy()) || IsBuffered(keyspace.change().from());
  return buffered && !leaving.empty() ? ReplicaOn(leaving.front(), move.replicas()) : nullptr;
}

}  // namespace quorate
