#include "server/quorum/quorum_view.h"

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <string_view>
#include <utility>

#include "proto/feature_level.h"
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
  if (HasRegionalQuorums(policy)) {  // only the clocks order the `local` writes of two regions
    return policy.write_quorum() == kv::v1::QUORUM_SIZE_EACH && !IsBuffered(policy);
  }
  const size_t write_quorum = OwnersIn(policy.write_quorum(), policy.replicas());
  return read_quorum + write_quorum > policy.replicas() &&
         (2 * write_quorum > policy.replicas() || KeepsSiblings(policy)) && !IsSloppy(policy) &&
         !IsBuffered(policy);
}

// Returns `local`, `each` or `all`. After moves within regions, a plain majority of the owners may
// miss a write, so a request for one gets the next regional quorum.
kv::v1::QuorumSize RegionalQuorumFor(const kv::v1::KeyspacePolicy& policy, const QuorumAsked& asked,
                                     uint32_t local_owners) {
  const kv::v1::QuorumSize own = asked.writes ? policy.write_quorum() : policy.read_quorum();
  const bool asks_no_more = asked.size == kv::v1::QUORUM_SIZE_UNSPECIFIED ||
                            asked.size == kv::v1::QUORUM_SIZE_LOCAL ||
                            (asked.size <= kv::v1::QUORUM_SIZE_SEVEN &&
                             std::cmp_less_equal(static_cast<int>(asked.size), local_owners));
  if (asks_no_more) {
    return own;
  }
  return asked.size != kv::v1::QUORUM_SIZE_ALL &&
                 FewestOwnersIn(asked.size, policy) <=
                     FewestOwnersIn(kv::v1::QUORUM_SIZE_EACH, policy)
             ? kv::v1::QUORUM_SIZE_EACH
             : kv::v1::QUORUM_SIZE_ALL;
}

// Sets the quorums and the owner sets of a keyspace with regional quorums.
void CountByRegion(const ClusterView& view, const kv::v1::KeyspacePolicy& policy,
                   QuorumPartition* partition) {
  const RegionCounts& regions = policy.regions();
  const auto majority = [&regions](int rank) { return (regions[rank].replicas() / 2) + 1; };
  const auto rank_of = [&](const QuorumPartition::Owner& owner) {
    return RankOfRegion(regions, RegionOfZone(view.node(owner.node)->node().zone()));
  };
  // By the policy, not by the owners that are left: a client's region must never change silently.
  const int own = RankOfRegion(regions, partition->asked.region) % regions.size();
  const kv::v1::QuorumSize size = RegionalQuorumFor(policy, partition->asked, majority(own));
  size_t quorum = policy.replicas();
  if (size == kv::v1::QUORUM_SIZE_LOCAL) {
    quorum = majority(own);
    partition->region = regions[own].name();
    for (const QuorumPartition::Owner& owner : std::exchange(partition->owners, {})) {
      (rank_of(owner) == own ? partition->owners : partition->others).push_back(owner);
    }
    for (QuorumPartition::Owner& owner : partition->others) {
      owner.sets <<= 2 * rank_of(owner);
    }
  } else if (size == kv::v1::QUORUM_SIZE_EACH) {
    quorum = (std::ranges::max(regions, {}, &kv::v1::RegionCount::replicas).replicas() / 2) + 1;
    partition->in_each_region = true;
    for (QuorumPartition::Owner& owner : partition->owners) {
      owner.sets <<= 2 * rank_of(owner);
    }
    // Where removals have left a region less than a majority, all of those do. Otherwise its
    // rebuild would stop the other regions. It serves no `local` request meanwhile.
    for (QuorumPartition::Owner& owner : partition->owners) {
      for (const int side : {0, 1}) {
        const uint32_t set = 1U << ((2 * rank_of(owner)) + side);
        const auto left = static_cast<uint32_t>(std::ranges::count_if(
            partition->owners, [set](const auto& each) { return (each.sets & set) != 0; }));
        owner.spared.at(side) =
            static_cast<uint8_t>(quorum - std::min(majority(rank_of(owner)), left));
      }
    }
  }
  partition->read_quorum = partition->write_quorum = quorum;
}

// Owners and drained nodes count too, since they may have been stand-ins before a move. A node
// whose address a later one has taken does not: it has lost its disk.
std::vector<NodeId> HintHoldersOf(const ClusterView& view, const kv::v1::KeyspacePolicy& policy) {
  std::map<std::string_view, const kv::v1::Node*> newest_at;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const kv::v1::Node& node = record.node();
    if (!node.removed()) {
      const kv::v1::Node*& newest = newest_at.try_emplace(node.address(), &node).first->second;
      newest = node.node_id() > newest->node_id() ? &node : newest;
    }
  }
  std::vector<NodeId> nodes;
  for (const kv::v1::Node* const node : newest_at | std::views::values) {
    if (AllowsRegion(policy, RegionOfZone(node->zone()))) {
      nodes.emplace_back(node->node_id());
    }
  }
  std::ranges::sort(nodes);
  return nodes;
}

}  // namespace

QuorumPartition QuorumPartitionIn(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                                  const kv::v1::PartitionPlacement& placement,
                                  const QuorumAsked& asked) {
  const kv::v1::KeyspacePolicy& policy = keyspace.policy();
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
      .atomic = policy.atomic(),
      .linearizable = policy.atomic() && (!changing || (keyspace.change().from().atomic() &&
                                                        keyspace.change().to().atomic())),
      .settles_expiry = policy.atomic() && view.feature_level() >= kSafeDefaultsFrom,
      .sloppy = IsSloppy(policy),
      .siblings = KeepsSiblings(policy),
      .ttl_ms = policy.ttl_ms(),
      // A running purge already forbids earlier stamps; tombstones go once it is complete.
      .floor = std::max(keyspace.purge_floor(), keyspace.change().purge_floor()),
      .purged = keyspace.purge_floor(),
      .asked = asked};
  AddOwners(view, placement.replicas(), QuorumPartition::kCurrent, &partition.owners);
  AddOwners(view, placement.coming(), QuorumPartition::kComing, &partition.owners);
  if (HasRegionalQuorums(policy)) {
    CountByRegion(view, policy, &partition);
  } else {
    const uint32_t more =
        asked.size == kv::v1::QUORUM_SIZE_UNSPECIFIED ? 0 : OwnersIn(asked.size, policy.replicas());
    partition.read_quorum = std::max(more, OwnersIn(policy.read_quorum(), policy.replicas()));
    partition.write_quorum = std::max(more, OwnersIn(policy.write_quorum(), policy.replicas()));
  }
  // A change to strict begins to catch up only once no node has a hint.
  if (asked.scans && asked.size == kv::v1::QUORUM_SIZE_ALL &&
      (IsSloppy(policy) ||
       (IsSloppy(keyspace.change().from()) && !keyspace.change().catching_up()))) {
    partition.sloppy = false;
    partition.hint_holders = HintHoldersOf(view, policy);
  }
  partition.up_to_date = MeetsAll(partition.read_quorum, policy) &&
                         (!changing || (MeetsAll(partition.read_quorum, keyspace.change().from()) &&
                                        MeetsAll(partition.read_quorum, keyspace.change().to())));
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
  const kv::v1::Keyspace* const keyspace = view.group(partition.group).keyspace;
  const auto is_in_regions = [keyspace](const kv::v1::Node& node) {
    return keyspace == nullptr || AllowsRegion(keyspace->policy(), RegionOfZone(node.zone()));
  };
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node_id(record.node().node_id());
    const bool owns = std::any_of(partition.owners.begin(), partition.owners.end(),
                                  [node_id](const auto& owner) { return owner.node == node_id; });
    // Removed nodes are drained, too.
    if (!owns && !record.node().drained() && is_in_regions(record.node())) {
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
