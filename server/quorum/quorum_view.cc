#include "server/quorum/quorum_view.h"

#include <algorithm>
#include <array>
#include <utility>

#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "xxhash.h"

namespace quorate {
namespace {

void AddOwners(const ClusterView& view,
               const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas, uint32_t set,
               std::vector<QuorumPartition::Owner>* owners) {
  for (const kv::v1::ReplicaRef& replica : replicas) {
    const internal::v1::NodeRecord* node = view.node(NodeId(replica.node_id()));
    if (node != nullptr && node->node().removed()) {
      continue;
    }
    const ReplicaId id(replica.incarnation());
    const auto known = std::find_if(owners->begin(), owners->end(),
                                    [id](const auto& owner) { return owner.replica == id; });
    if (known == owners->end()) {
      owners->push_back({.replica = id, .node = NodeId(replica.node_id()), .sets = set});
    } else {
      known->sets |= set;
    }
  }
}

// Returns whether such a read overlaps every write acknowledged under this policy, and no slow
// clock can order such a write below an earlier one. Owners that do not fsync may lose writes.
bool MeetsAll(size_t read_quorum, const kv::v1::KeyspacePolicy& policy) {
  const size_t write_quorum = OwnersIn(policy.write_quorum(), policy.replicas());
  return read_quorum + write_quorum > policy.replicas() &&
         (2 * write_quorum > policy.replicas() || KeepsSiblings(policy)) && !IsSloppy(policy) &&
         !IsBuffered(policy);
}

}  // namespace

QuorumPartition QuorumPartitionIn(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                                  const kv::v1::PartitionPlacement& placement,
                                  kv::v1::QuorumSize asked) {
  const kv::v1::KeyspacePolicy& policy = keyspace.policy();
  const uint32_t more =
      asked == kv::v1::QUORUM_SIZE_UNSPECIFIED ? 0 : OwnersIn(asked, policy.replicas());
  const bool changing = keyspace.has_change();
  QuorumPartition partition{
      .self = view.self(),
      .keyspace = keyspace.name(),
      .partition = placement.partition(),
      .group = placement.group_id(),
      .placement_epoch = placement.epoch(),
      .era = EraOf(keyspace, placement),
      .owners = {},
      .moving = placement.coming_size() > 0,
      .read_quorum = std::max(more, OwnersIn(policy.read_quorum(), policy.replicas())),
      .write_quorum = std::max(more, OwnersIn(policy.write_quorum(), policy.replicas())),
      .atomic = policy.atomic(),
      .linearizable = policy.atomic() && (!changing || (keyspace.change().from().atomic() &&
                                                        keyspace.change().to().atomic())),
      .sloppy = IsSloppy(policy),
      .siblings = KeepsSiblings(policy),
      .ttl_ms = policy.ttl_ms(),
      // A running purge already forbids earlier stamps; tombstones go once it is complete.
      .floor = std::max(keyspace.purge_floor(), keyspace.change().purge_floor()),
      .purged = keyspace.purge_floor(),
      .asked = asked};
  partition.up_to_date = MeetsAll(partition.read_quorum, policy) &&
                         (!changing || (MeetsAll(partition.read_quorum, keyspace.change().from()) &&
                                        MeetsAll(partition.read_quorum, keyspace.change().to())));
  AddOwners(view, placement.replicas(), QuorumPartition::kCurrent, &partition.owners);
  AddOwners(view, placement.coming(), QuorumPartition::kComing, &partition.owners);
  return partition;
}

std::optional<QuorumPartition> RenewedIn(const ClusterView& view,
                                         const QuorumPartition& partition) {
  const ClusterView::Group group = view.group(partition.group);
  if (group.placement == nullptr) {
    QuorumPartition gone = partition;
    gone.gone = true;
    return gone;
  }
  // Only a newer placement counts, because an operation restarts whenever it gets one.
  if (group.placement->epoch() <= partition.placement_epoch) {
    return std::nullopt;
  }
  return QuorumPartitionIn(view, *group.keyspace, *group.placement, partition.asked);
}

std::vector<NodeId> StandInsOf(const ClusterView& view, const QuorumPartition& partition) {
  std::vector<std::pair<uint64_t, NodeId>> ranked;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node_id(record.node().node_id());
    const bool owns = std::any_of(partition.owners.begin(), partition.owners.end(),
                                  [node_id](const auto& owner) { return owner.node == node_id; });
    // Removed nodes are drained, too.
    if (!owns && !record.node().drained()) {
      const std::array<uint64_t, 2> pair{partition.group, node_id.value()};
      ranked.emplace_back(XXH3_64bits(pair.data(), sizeof(pair)), node_id);
    }
  }
  std::sort(ranked.begin(), ranked.end());
  std::vector<NodeId> nodes;
  nodes.reserve(ranked.size());
  for (const auto& [rank, node_id] : ranked) {
    nodes.push_back(node_id);
  }
  return nodes;
}

}  // namespace quorate
