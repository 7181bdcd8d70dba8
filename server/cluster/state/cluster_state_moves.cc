#include "server/cluster/state/cluster_state_moves.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/cluster/state/cluster_state_regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::BeginMove;
using internal::v1::ClusterState;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

// Owners of a quorum partition come one at a time.
absl::Status CheckQuorumMove(const BeginMove& begin) {
  return begin.leaving_size() == 1 && begin.to_nodes_size() == 1
             ? absl::OkStatus()
             : InvalidField("to_nodes",
                            "in a keyspace with replication = quorum one owner moves at a time");
}

absl::Status RefuseQuorumRecovery(ClusterState* state, uint64_t group_id) {
  const GroupPlace found = FindGroupPlace(*state, group_id);
  if (found.keyspace == nullptr || !IsQuorum(*found.keyspace)) {
    return absl::OkStatus();
  }
  return MakeError(kv::v1::REASON_NOT_AVAILABLE_YET, kv::v1::OUTCOME_NOT_DONE,
                   fmt::format("keyspace {} has replication = quorum, whose partitions cannot be "
                               "recovered from one owner yet in this version",
                               found.keyspace->name()));
}

// Also increments the state's epoch. The group must exist.
void StorePlacement(ClusterState* state, PartitionPlacement placement) {
  placement.set_epoch(placement.epoch() + 1);
  state->set_epoch(state->epoch() + 1);
  if (placement.group_id() == kMetaGroup.value()) {
    *state->mutable_meta_replicas() = placement.replicas();
    *state->mutable_meta_coming() = placement.coming();
    state->set_meta_epoch(placement.epoch());
    return;
  }
  const MutableGroupPlace place = FindGroupPlace(state, placement.group_id());
  SortByRegion(*state, place.keyspace->policy().regions(), &placement);
  *place.placement = std::move(placement);
}

const kv::v1::KeyspacePolicy& PolicyOfGroup(const ClusterState& state, uint64_t group_id) {
  const kv::v1::Keyspace* const keyspace = FindGroupPlace(state, group_id).keyspace;
  return keyspace == nullptr ? kv::v1::KeyspacePolicy::default_instance() : keyspace->policy();
}

absl::Status NoSuchGroup(uint64_t group_id) {
  return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                   fmt::format("no group {}: its keyspace was dropped", group_id));
}

absl::Status PlannedOnAnother(uint64_t planned, const PartitionPlacement& placement) {
  return absl::AbortedError(fmt::format("planned on placement epoch {}, group {} is at {}", planned,
                                        placement.group_id(), placement.epoch()));
}

// A build that does not validate drains would end up with a different state. A removed node gets no
// new meta replica, but may still have one.
bool AllNodesValidateDrains(const ClusterState& state) {
  return std::all_of(state.nodes().begin(), state.nodes().end(), [&state](const auto& record) {
    const NodeId node_id(record.node().node_id());
    const bool applies = !record.node().removed() ||
                         ReplicaOn(node_id, state.meta_replicas()) != nullptr ||
                         ReplicaOn(node_id, state.meta_coming()) != nullptr;
    return !applies || record.node().feature_level() >= kDrainSpaceCheckFrom;
  });
}

// Returns whether `begin` is already done or in progress: the target placement has none of the
// leaving replicas and all of the destination nodes.
bool IsAsWanted(const PartitionPlacement& placement, const BeginMove& begin) {
  const auto& target = placement.coming().empty() ? placement.replicas() : placement.coming();
  return std::none_of(target.begin(), target.end(),
                      [&begin](const ReplicaRef& replica) {
                        return std::ranges::contains(begin.leaving(), replica.incarnation());
                      }) &&
         std::all_of(begin.to_nodes().begin(), begin.to_nodes().end(), [&target](uint64_t node) {
           return ReplicaOn(NodeId(node), target) != nullptr;
         });
}

// `voters` are sorted.
bool AreVoters(const google::protobuf::RepeatedPtrField<ReplicaRef>& replicas,
               const google::protobuf::RepeatedField<uint64_t>& voters) {
  std::vector<uint64_t> sorted;
  for (const ReplicaRef& replica : replicas) {
    sorted.push_back(replica.incarnation());
  }
  std::sort(sorted.begin(), sorted.end());
  return std::equal(sorted.begin(), sorted.end(), voters.begin(), voters.end());
}

absl::Status CheckLeaving(const PartitionPlacement& placement, const BeginMove& begin) {
  std::set<uint64_t> distinct;
  for (const uint64_t leaving : begin.leaving()) {
    const bool held = std::any_of(
        placement.replicas().begin(), placement.replicas().end(),
        [leaving](const ReplicaRef& replica) { return replica.incarnation() == leaving; });
    if (!held || !distinct.insert(leaving).second) {
      return InvalidField("leaving", fmt::format("group {} has no replica {}, or it is named twice",
                                                 placement.group_id(), leaving));
    }
  }
  return absl::OkStatus();
}

// A partition may grow or shrink towards its replication factor. The reconciler sizes the meta
// group.
bool IsSizeAllowed(const ClusterState& state, const PartitionPlacement& placement, int after) {
  if (placement.group_id() == kMetaGroup.value()) {
    return after >= 1 && std::cmp_less_equal(after, kReplicasMax);
  }
  const auto wanted = static_cast<int>(PolicyOfGroup(state, placement.group_id()).replicas());
  return after >= std::min(placement.replicas_size(), wanted) &&
         after <= std::max(placement.replicas_size(), wanted);
}

// `placement` is `present` without the open move that `begin` replaces, if any.
absl::Status CheckComing(const ClusterState& state, const PartitionPlacement& present,
                         const PartitionPlacement& placement, const BeginMove& begin) {
  // A replica may be replaced on its own node if the others form a majority and nothing else
  // changes.
  const bool may_rebuild =
      placement.replicas_size() > 2 && begin.leaving_size() == 1 && begin.to_nodes_size() == 1;
  std::set<NodeId> holders;
  for (const ReplicaRef& replica : placement.replicas()) {
    if (!may_rebuild || !std::ranges::contains(begin.leaving(), replica.incarnation())) {
      holders.emplace(replica.node_id());
    }
  }
  const PartitionPlacement moved = WithMove(placement, begin, /*first_incarnation=*/0);
  const RegionCounts& regions = PolicyOfGroup(state, placement.group_id()).regions();
  for (const uint64_t to : begin.to_nodes()) {
    const internal::v1::NodeRecord* node = FindNode(state, NodeId(to));
    if (node == nullptr) {
      return InvalidField("to_node", fmt::format("there is no node {}", to));
    }
    if (node->node().drained()) {
      return InvalidField("to_node", fmt::format("node {} is drained: it takes no replicas", to));
    }
    if (!holders.emplace(to).second ||
        ReplicaOn(NodeId(to), placement.read_replicas()) != nullptr) {
      return InvalidField("to_node", fmt::format("node {} holds a replica already", to));
    }
    if (!HoldsReplica(NodeId(to), present)) {  // otherwise it is a rebuild
      RETURN_IF_ERROR(CheckRegionOfReplica("to_node", state, regions, moved.coming(), to));
    }
  }
  const int after = placement.replicas_size() - begin.leaving_size() + begin.to_nodes_size();
  if (begin.leaving_size() + begin.to_nodes_size() == 0 ||
      !IsSizeAllowed(state, placement, after)) {
    return InvalidField("to_nodes", fmt::format("a move cannot remove {} of {} replicas and add {}",
                                                begin.leaving_size(), placement.replicas_size(),
                                                begin.to_nodes_size()));
  }
  return absl::OkStatus();
}

// Returns the replica that is in `a` and not in `b`, or null unless there is exactly one.
const ReplicaRef* OnlyIn(const google::protobuf::RepeatedPtrField<ReplicaRef>& a,
                         const google::protobuf::RepeatedPtrField<ReplicaRef>& b) {
  const ReplicaRef* only = nullptr;
  for (const ReplicaRef& replica : a) {
    if (std::none_of(b.begin(), b.end(), [&replica](const ReplicaRef& other) {
          return other.incarnation() == replica.incarnation();
        })) {
      if (only != nullptr) {
        return nullptr;
      }
      only = &replica;
    }
  }
  return only;
}

uint64_t NewestIn(const google::protobuf::RepeatedPtrField<ReplicaRef>& replicas) {
  uint64_t newest = 0;
  for (const ReplicaRef& replica : replicas) {
    newest = std::max(newest, replica.incarnation());
  }
  return newest;
}

bool LiesOn(const kv::v1::Keyspace& keyspace, NodeId node_id) {
  return std::any_of(keyspace.partitions().begin(), keyspace.partitions().end(),
                     [node_id](const PartitionPlacement& placement) {
                       return ReplicaOn(node_id, placement.replicas()) != nullptr ||
                              ReplicaOn(node_id, placement.coming()) != nullptr;
                     });
}

// The caller has checked that the other nodes can take the replicas, but two concurrent drains may
// each pass that check, so repeat it here. A keyspace that already has too few nodes matters only
// if it has replicas on this one, which would never finish draining.
absl::Status CheckEnoughNodesWithout(const ClusterState& state, const kv::v1::Node& node) {
  if (!AllNodesValidateDrains(state)) {
    return absl::OkStatus();
  }
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    if (IsKept(keyspace)) {
      continue;  // as in released nodes; the drain then waits, and its task says why
    }
    const RegionCounts& regions = keyspace.policy().regions();
    const std::string region(regions.empty() ? "" : RegionOfZone(node.zone()));
    const uint32_t others = UndrainedNodeCount(state, region) - (node.drained() ? 0 : 1);
    const uint32_t replicas =
        regions.empty() ? keyspace.policy().replicas() : ReplicasIn(regions, region);
    if (replicas == others + 1 || (replicas > others && LiesOn(keyspace, NodeId(node.node_id())))) {
      return InvalidField(
          "node_id",
          fmt::format("keyspace {} has {} copies on distinct nodes{}, and without "
                      "node {} only {} would remain. Start another node first{}",
                      keyspace.name(), replicas, region.empty() ? "" : " in " + region,
                      node.node_id(), others, region.empty() ? "" : ", or change its regions"));
    }
  }
  return absl::OkStatus();
}

// Returns the base placement of a move: `placement` without any open move that `begin` supersedes.
//
// If the leaving Raft replica is itself a rebuild in progress, it counts as present and the damaged
// one as gone. It has its own log, so this is safe whether or not it votes yet.
//
// Otherwise the base is the replica set from before the first of these moves, since in a quorum
// partition only those owners are sure to hold all earlier writes between them. `begin` is then
// changed to name the one of them that leaves.
PartitionPlacement PlannedOn(const PartitionPlacement& placement, bool is_quorum,
                             BeginMove* begin) {
  PartitionPlacement base = placement;
  const ReplicaRef* retractable = Retractable(placement);
  if (retractable == nullptr || begin->leaving_size() != 1 ||
      begin->leaving(0) != retractable->incarnation()) {
    return base;
  }
  if (WasCancelled(placement) || (!is_quorum && Rebuilt(placement) != nullptr)) {
    *base.mutable_replicas() = placement.coming();
  } else {
    begin->set_leaving(0, OnlyIn(placement.replicas(), placement.coming())->incarnation());
  }
  base.clear_coming();
  return base;
}

// These return a recovered partition's only replica, without its incarnation.
absl::StatusOr<ReplicaRef> SuccessorOfSurvivor(const PartitionPlacement& placement,
                                               uint64_t survivor) {
  for (const auto* replicas :
       {&placement.replicas(), &placement.coming(), &placement.read_replicas()}) {
    for (const ReplicaRef& replica : *replicas) {
      if (replica.incarnation() == survivor && !replica.discarded()) {
        ReplicaRef successor;
        successor.set_node_id(replica.node_id());
        successor.set_joined(true);
        successor.set_recovered_from(survivor);
        return successor;
      }
    }
  }
  return InvalidField("survivor",
                      fmt::format("group {} has no replica {}", placement.group_id(), survivor));
}

absl::StatusOr<ReplicaRef> EmptyFounder(const ClusterState& state,
                                        const PartitionPlacement& placement, NodeId node) {
  for (const auto* replicas : {&placement.replicas(), &placement.read_replicas()}) {
    for (const ReplicaRef& replica : *replicas) {
      const internal::v1::NodeRecord* holder = FindNode(state, NodeId(replica.node_id()));
      // A read replica may be empty or damaged on a healthy node, so a drain gives it up too.
      if (holder != nullptr && !holder->node().removed() &&
          (replicas == &placement.replicas() || !holder->node().drained())) {
        return InvalidField("incarnation",
                            fmt::format("partition {} cannot restart empty: node {} has a replica",
                                        placement.partition(), replica.node_id()));
      }
    }
  }
  const internal::v1::NodeRecord* record = FindNode(state, node);
  if (record == nullptr || record->node().removed()) {
    return InvalidField("from_node", fmt::format("there is no node {}", node.value()));
  }
  PartitionPlacement founded;
  founded.add_replicas()->set_node_id(node.value());
  RETURN_IF_ERROR(CheckRegionOfReplica("from_node", state,
                                       PolicyOfGroup(state, placement.group_id()).regions(),
                                       founded.replicas(), node.value()));
  return founded.replicas(0);
}

// After a recovery, only the founder of an empty partition has not joined.
bool RestartedEmptyOn(const PartitionPlacement& placement, NodeId node) {
  const ReplicaRef* const replica = ReplicaOn(node, placement.replicas());
  return placement.era() != 0 && replica != nullptr && !replica->joined();
}

}  // namespace

const ReplicaRef* Rebuilt(const PartitionPlacement& placement) {
  for (const ReplicaRef& coming : placement.coming()) {
    const ReplicaRef* here = ReplicaOn(NodeId(coming.node_id()), placement.replicas());
    if (here != nullptr && here->incarnation() != coming.incarnation()) {
      return &coming;
    }
  }
  return nullptr;
}

const ReplicaRef* Retractable(const PartitionPlacement& placement) {
  const bool one_for_one = OnlyIn(placement.replicas(), placement.coming()) != nullptr;
  return one_for_one ? OnlyIn(placement.coming(), placement.replicas()) : nullptr;
}

std::vector<NodeId> NodesLeaving(const PartitionPlacement& placement) {
  std::vector<NodeId> leaving;
  for (const ReplicaRef& replica : placement.replicas()) {
    const NodeId node(replica.node_id());
    if (!placement.coming().empty() && ReplicaOn(node, placement.coming()) == nullptr) {
      leaving.push_back(node);
    }
  }
  return leaving;
}

bool WasCancelled(const PartitionPlacement& placement) {
  // Incarnations only grow, so the replica that the move added has the highest.
  return !placement.coming().empty() &&
         NewestIn(placement.replicas()) > NewestIn(placement.coming());
}

bool RecoveredFrom(const PartitionPlacement& placement, uint64_t survivor) {
  return std::any_of(
      placement.replicas().begin(), placement.replicas().end(),
      [survivor](const ReplicaRef& replica) { return replica.recovered_from() == survivor; });
}

PartitionPlacement WithMove(const PartitionPlacement& placement, const BeginMove& begin,
                            uint64_t first_incarnation) {
  PartitionPlacement moved = placement;
  moved.clear_coming();
  moved.set_pinned(placement.pinned() || begin.pin());
  auto next = begin.to_nodes().begin();
  const auto add_next = [&] {
    ReplicaRef* replica = moved.add_coming();
    replica->set_node_id(*next++);
    replica->set_incarnation(first_incarnation++);
    replica->set_joined(true);
  };
  for (const ReplicaRef& replica : placement.replicas()) {
    if (!std::ranges::contains(begin.leaving(), replica.incarnation())) {
      *moved.add_coming() = replica;
    } else if (next != begin.to_nodes().end()) {
      add_next();
    }
  }
  while (next != begin.to_nodes().end()) {
    add_next();
  }
  for (ReplicaRef& replica : *moved.mutable_replicas()) {
    replica.set_discarded(begin.discards() &&
                          std::ranges::contains(begin.leaving(), replica.incarnation()));
  }
  return moved;
}

absl::Status ApplyBeginMove(ClusterState* state, const BeginMove& planned) {
  const auto placement = PlacementOf(*state, planned.group_id());
  if (!placement) {
    return NoSuchGroup(planned.group_id());
  }
  const kv::v1::Keyspace* keyspace = FindGroupPlace(state, planned.group_id()).keyspace;
  const bool is_quorum = keyspace != nullptr && IsQuorum(*keyspace);
  if (is_quorum) {
    RETURN_IF_ERROR(CheckQuorumMove(planned));
  }
  if (placement->epoch() != planned.placement_epoch()) {
    return IsAsWanted(*placement, planned)
               ? absl::OkStatus()
               : PlannedOnAnother(planned.placement_epoch(), *placement);
  }
  BeginMove begin = planned;
  const PartitionPlacement base = PlannedOn(*placement, is_quorum, &begin);
  if (base.coming_size() > 0) {
    return InvalidField("group_id", fmt::format("group {} has a move under way", begin.group_id()));
  }
  RETURN_IF_ERROR(CheckLeaving(base, begin));
  RETURN_IF_ERROR(CheckComing(*state, *placement, base, begin));
  const uint64_t first_incarnation = state->next_incarnation();
  state->set_next_incarnation(first_incarnation + static_cast<uint64_t>(begin.to_nodes_size()));
  StorePlacement(state, WithMove(base, begin, first_incarnation));
  return absl::OkStatus();
}

absl::Status ApplyFinishMove(ClusterState* state, const internal::v1::FinishMove& finish) {
  auto placement = PlacementOf(*state, finish.group_id());
  if (!placement) {
    return absl::OkStatus();  // its keyspace is gone
  }
  if (placement->coming_size() == 0 && AreVoters(placement->replicas(), finish.voters())) {
    return absl::OkStatus();  // a repeated report
  }
  if (placement->coming_size() == 0 || placement->epoch() != finish.placement_epoch()) {
    return PlannedOnAnother(finish.placement_epoch(), *placement);
  }
  if (!AreVoters(placement->coming(), finish.voters())) {
    return InvalidField("voters", fmt::format("the voters of group {} are not the move's target",
                                              finish.group_id()));
  }
  *placement->mutable_replicas() = placement->coming();
  placement->clear_coming();
  StorePlacement(state, *std::move(placement));
  return absl::OkStatus();
}

absl::Status ApplyCancelMove(ClusterState* state, const internal::v1::CancelMove& cancel) {
  auto placement = PlacementOf(*state, cancel.group_id());
  if (!placement) {
    return NoSuchGroup(cancel.group_id());
  }
  if (placement->coming_size() == 0) {
    return InvalidField("group_id",
                        fmt::format("group {} has no move under way", cancel.group_id()));
  }
  if (placement->epoch() != cancel.placement_epoch()) {
    // If another replica has replaced the incoming one, nothing was cancelled. A shrinking meta
    // group only looks cancelled, and its caller plans again anyway.
    const bool is_repeat = WasCancelled(*placement) && cancel.group_id() != kMetaGroup.value();
    return is_repeat ? absl::OkStatus() : PlannedOnAnother(cancel.placement_epoch(), *placement);
  }
  if (Rebuilt(*placement) != nullptr) {
    return InvalidField("group_id",
                        fmt::format("a damaged replica of group {} is being rebuilt: a rebuild "
                                    "cannot be cancelled",
                                    cancel.group_id()));
  }
  placement->mutable_replicas()->Swap(placement->mutable_coming());
  placement->set_pinned(placement->pinned() || cancel.pin());
  StorePlacement(state, *std::move(placement));
  return absl::OkStatus();
}

absl::Status ApplyRecoverPartition(ClusterState* state,
                                   const internal::v1::RecoverPartition& recover) {
  auto placement = PlacementOf(*state, recover.group_id());
  if (!placement) {
    return NoSuchGroup(recover.group_id());
  }
  if (recover.group_id() == kMetaGroup.value() ||
      (recover.survivor() == 0) == (recover.empty_on_node() == 0)) {
    return InvalidField("group_id", "only a partition can be recovered, from a named replica");
  }
  RETURN_IF_ERROR(RefuseQuorumRecovery(state, recover.group_id()));
  if (recover.survivor() == 0 ? RestartedEmptyOn(*placement, NodeId(recover.empty_on_node()))
                              : RecoveredFrom(*placement, recover.survivor())) {
    return absl::OkStatus();
  }
  if (placement->epoch() != recover.placement_epoch()) {
    return PlannedOnAnother(recover.placement_epoch(), *placement);
  }
  ASSIGN_OR_RETURN(ReplicaRef recovered,
                   recover.survivor() == 0
                       ? EmptyFounder(*state, *placement, NodeId(recover.empty_on_node()))
                       : SuccessorOfSurvivor(*placement, recover.survivor()));
  recovered.set_incarnation(state->next_incarnation());
  state->set_next_incarnation(state->next_incarnation() + 1);
  state->set_era(state->era() + 1);
  placement->set_era(state->era());
  placement->clear_coming();
  placement->clear_replicas();
  placement->clear_read_replicas();  // they may have writes that the survivor lacks
  placement->clear_pinned();
  *placement->add_replicas() = std::move(recovered);
  StorePlacement(state, *std::move(placement));
  return absl::OkStatus();
}

absl::Status ApplyPreferLeader(ClusterState* state, const internal::v1::PreferLeader& prefer) {
  const PartitionPlacement* const found = FindGroupPlace(state, prefer.group_id()).placement;
  if (found == nullptr) {
    return NoSuchGroup(prefer.group_id());
  }
  PartitionPlacement placement = *found;
  auto& replicas = *placement.mutable_replicas();
  const auto leader = std::ranges::find(replicas, prefer.node_id(), &ReplicaRef::node_id);
  if (leader == replicas.begin()) {
    return absl::OkStatus();
  }
  if (placement.epoch() != prefer.placement_epoch()) {
    return PlannedOnAnother(prefer.placement_epoch(), placement);
  }
  if (leader == replicas.end() || !placement.coming().empty()) {
    return InvalidField("node_id", fmt::format("group {} is moving, or has no replica on node {}",
                                               prefer.group_id(), prefer.node_id()));
  }
  std::rotate(replicas.begin(), leader, leader + 1);
  StorePlacement(state, std::move(placement));
  return absl::OkStatus();
}

absl::Status ApplyUnpinPartition(ClusterState* state, const internal::v1::UnpinPartition& unpin) {
  PartitionPlacement* const placement = FindGroupPlace(state, unpin.group_id()).placement;
  if (placement == nullptr) {
    return NoSuchGroup(unpin.group_id());
  }
  // The placement's epoch stays, or an open move of a quorum partition would start again.
  if (placement->pinned()) {
    placement->clear_pinned();
    state->set_epoch(state->epoch() + 1);
  }
  return absl::OkStatus();
}

absl::Status ApplySetNodeState(ClusterState* state, const internal::v1::SetNodeState& change) {
  for (internal::v1::NodeRecord& record : *state->mutable_nodes()) {
    if (record.node().node_id() != change.node_id()) {
      continue;
    }
    kv::v1::Node& node = *record.mutable_node();
    if (change.has_leaders_drained()) {
      state->set_epoch(state->epoch() +
                       (node.leaders_drained() != change.leaders_drained() ? 1 : 0));
      node.set_leaders_drained(change.leaders_drained());
      return absl::OkStatus();
    }
    if (node.removed() && !change.removed() && !change.drained()) {
      return InvalidField("undo",
                          fmt::format("node {} was removed: wipe its directory and let it join "
                                      "again",
                                      change.node_id()));
    }
    if (change.drained() && !change.removed() && !node.drained()) {
      RETURN_IF_ERROR(CheckEnoughNodesWithout(*state, node));
    }
    // Removal is permanent: nothing waits any more for data that only this node had.
    const bool removed = node.removed() || change.removed();
    const bool drained = removed || change.drained();
    if (node.drained() != drained || node.removed() != removed) {
      node.set_drained(drained);
      node.set_removed(removed);
      state->set_epoch(state->epoch() + 1);
    }
    return absl::OkStatus();
  }
  return InvalidField("node_id", fmt::format("there is no node {}", change.node_id()));
}

}  // namespace quorate
