#include "server/cluster/planning/testing/fleet.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "proto/feature_level.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/placement/planner.h"

namespace quorate::fakes {

using internal::v1::ClusterCommand;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

namespace {

std::set<uint64_t> IncarnationsOf(
    const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) {
  std::set<uint64_t> incarnations;
  for (const ReplicaRef& replica : replicas) {
    incarnations.insert(replica.incarnation());
  }
  return incarnations;
}

}  // namespace

// ---- What happens to it.

bool Fleet::Join(const std::string& zone, uint32_t weight) {
  const bool founds = state_.epoch() == 0;
  const uint64_t id = founds ? 1 : state_.next_node_id();
  ClusterCommand command;
  internal::v1::NodeRecord* const record = founds ? command.mutable_init()->mutable_first_node()
                                                  : command.mutable_upsert_node()->mutable_node();
  record->set_disk_id(fmt::format("{:0{}}", id, kIdBytes));
  record->set_boot(1);
  record->mutable_node()->set_peer_address(fmt::format("node-{}:7402", id));
  record->mutable_node()->set_zone(zone);
  record->mutable_node()->set_weight(weight);
  record->mutable_node()->set_feature_level(kFeatureLevelKnown);
  if (founds) {
    command.mutable_init()->set_cluster_id(std::string(kIdBytes, 'C'));
    command.mutable_init()->set_meta_incarnation(1);
  }
  if (!Apply(command).ok()) {
    return false;
  }
  nodes_[NodeId(id)] = {};
  return true;
}

bool Fleet::Create(const kv::v1::KeyspacePolicy& policy) {
  std::vector<PlacementNode> nodes;
  for (const internal::v1::NodeRecord& record : state_.nodes()) {
    const NodeId node_id(record.node().node_id());
    if (!record.node().drained() && IsUp(node_id)) {
      nodes.push_back(
          {.node_id = node_id, .zone = record.node().zone(), .weight = record.node().weight()});
    }
  }
  std::vector<PartitionOwners> existing;
  for (const kv::v1::Keyspace& keyspace : state_.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      existing.push_back(TargetOwners(placement));
    }
  }
  const auto plan = PlanKeyspace(nodes, existing,
                                 {.keyspace_id = state_.next_keyspace_id(),
                                  .partitions = policy.partitions(),
                                  .replicas = policy.replicas()},
                                 DiskCapacities(state_, Sights()).FullNodes());
  if (!plan.ok()) {
    return false;
  }
  ClusterCommand command;
  command.mutable_create_keyspace()->set_planned_epoch(state_.epoch());
  kv::v1::Keyspace* const keyspace = command.mutable_create_keyspace()->mutable_keyspace();
  keyspace->set_name(fmt::format("k{}", state_.next_keyspace_id()));
  *keyspace->mutable_policy() = policy;
  for (const PartitionOwners& owners : plan->partitions) {
    PartitionPlacement* const placement = keyspace->add_partitions();
    for (const NodeId owner : owners) {
      placement->add_replicas()->set_node_id(owner.value());
    }
  }
  return Apply(command).ok();
}

bool Fleet::SetLife(NodeId node_id, NodeLife life) {
  const internal::v1::NodeRecord* const record = FindNode(state_, node_id);
  if (record == nullptr || record->node().removed() || nodes_[node_id].life == life) {
    return false;
  }
  const Node before = std::exchange(nodes_[node_id], {.life = life, .reported = false});
  if (!MetaServes()) {
    nodes_[node_id] = before;
    return false;
  }
  return true;
}

bool Fleet::Drain(NodeId node_id, bool drained) {
  ClusterCommand command;
  command.mutable_set_node_state()->set_node_id(node_id.value());
  command.mutable_set_node_state()->set_drained(drained);
  return Apply(command).ok();
}

bool Fleet::Remove(NodeId node_id) {
  if (FindNode(state_, node_id) == nullptr || IsUp(node_id)) {
    return false;
  }
  ClusterCommand command;
  command.mutable_set_node_state()->set_node_id(node_id.value());
  command.mutable_set_node_state()->set_removed(true);
  return Apply(command).ok();
}

bool Fleet::Damage(NodeId node_id, size_t which, bool silent) {
  for (const FleetGroup& group : Groups()) {
    for (const ReplicaRef& replica : There(group)) {
      if (NodeId(replica.node_id()) != node_id || which-- > 0) {
        continue;
      }
      if (!damaged_.emplace(replica.incarnation(), silent).second) {
        return false;
      }
      if (!MetaServes()) {
        damaged_.erase(replica.incarnation());
        return false;
      }
      return true;
    }
  }
  return false;
}

bool Fleet::CancelMove(size_t which) {
  for (const FleetGroup& group : Groups()) {
    if (group.placement.coming_size() > 0 && which-- == 0) {
      ClusterCommand command;
      command.mutable_cancel_move()->set_group_id(group.placement.group_id());
      command.mutable_cancel_move()->set_placement_epoch(group.placement.epoch());
      return Apply(command).ok();
    }
  }
  return false;
}

bool Fleet::Recover(uint64_t group_id) {
  const FleetGroup group = GroupOf(group_id);
  if (!IsOfRaft(group) || IsServing(group)) {
    return false;
  }
  const std::vector<ReplicaRef> there = There(group);
  const auto survivor = std::find_if(there.begin(), there.end(), [&](const ReplicaRef& replica) {
    return IsWhole(replica) && voters_.at(group_id).contains(replica.incarnation());
  });
  if (survivor == there.end()) {
    return false;
  }
  ClusterCommand command;
  command.mutable_recover_partition()->set_group_id(group_id);
  command.mutable_recover_partition()->set_survivor(survivor->incarnation());
  command.mutable_recover_partition()->set_placement_epoch(group.placement.epoch());
  if (!Apply(command).ok()) {
    return false;
  }
  voters_[group_id] = IncarnationsOf(GroupOf(group_id).placement.replicas());
  return true;
}

bool Fleet::SetVolume(NodeId node_id, int64_t total, int64_t others) {
  if (FindNode(state_, node_id) == nullptr || total <= 0) {
    return false;
  }
  disks_.SetVolume(node_id, total, others);
  MeasureDisks();
  return true;
}

void Fleet::SetData(uint64_t keyspace_id, int64_t bytes) {
  disks_.SetData(keyspace_id, bytes);
  MeasureDisks();
}

// ---- What it does.

absl::Status Fleet::Apply(const ClusterCommand& command) {
  uint64_t incarnation = state_.next_incarnation();
  absl::Status status = ApplyClusterCommand(&state_, command);
  for (; command.has_begin_move() && incarnation < state_.next_incarnation(); ++incarnation) {
    disks_.BeginsEmpty(incarnation);
  }
  if (command.has_create_keyspace()) {
    MeasureDisks();
  }
  if (!command.has_init() && !command.has_create_keyspace()) {
    return status;
  }
  for (const FleetGroup& group : Groups()) {
    if (IsOfRaft(group)) {
      // Groups begin with those that they are placed on.
      voters_.try_emplace(group.placement.group_id(), IncarnationsOf(group.placement.replicas()));
    }
  }
  return status;
}

bool Fleet::GroupsGoOn(GroupsGo go) {
  bool any = false;
  std::vector<FleetGroup> through;
  for (FleetGroup& group : Groups()) {
    const bool even = group.placement.group_id() % 2 == 0;
    if (group.placement.coming().empty() || go == GroupsGo::kNone ||
        (go == GroupsGo::kEven && !even) || (go == GroupsGo::kOdd && even) || !CanEnd(group)) {
      continue;
    }
    disks_.Copied(group.keyspace, group.placement);
    if (IsOfRaft(group)) {
      Voters coming = IncarnationsOf(group.placement.coming());
      any |= coming != voters_[group.placement.group_id()];
      voters_[group.placement.group_id()] = std::move(coming);
    }
    if (go != GroupsGo::kUntold) {
      disks_.Finished(group.keyspace, group.placement);
      through.push_back(std::move(group));
    }
  }
  for (const FleetGroup& group : through) {
    Finish(group);
  }
  return any || !through.empty();
}

void Fleet::Finish(const FleetGroup& group) {
  ClusterCommand command;
  command.mutable_finish_move()->set_group_id(group.placement.group_id());
  command.mutable_finish_move()->set_placement_epoch(group.placement.epoch());
  for (const uint64_t voter : IncarnationsOf(group.placement.coming())) {
    command.mutable_finish_move()->add_voters(voter);
  }
  (void)Apply(command);
}

void Fleet::NodesReport() {
  for (auto& [node_id, node] : nodes_) {
    node.reported = node.life == NodeLife::kUp;
  }
}

// ---- How it is.

NodeObservations Fleet::Sights() const {
  NodeObservations observed = disks_.measured();
  for (const internal::v1::NodeRecord& record : state_.nodes()) {
    const NodeId node_id(record.node().node_id());
    NodeObservation& sight = observed[node_id];
    sight.disk.failed = nodes_.at(node_id).life == NodeLife::kFailed;
    sight.alive = IsUp(node_id) || (sight.disk.failed && !record.node().removed());
    sight.gone = record.node().removed() || nodes_.at(node_id).life == NodeLife::kGone;
    sight.reported = IsUp(node_id) && nodes_.at(node_id).reported;
  }
  for (const FleetGroup& group : Groups()) {
    for (const ReplicaRef& replica : There(group)) {
      NodeObservation& sight = observed[NodeId(replica.node_id())];
      const auto damage = damaged_.find(replica.incarnation());
      if (damage == damaged_.end() || !sight.alive) {
        continue;
      }
      sight.damaged.insert(replica.incarnation());
      if (damage->second) {
        sight.silent.insert(replica.incarnation());
      }
    }
  }
  return observed;
}

bool Fleet::IsUp(NodeId node_id) const {
  const auto node = nodes_.find(node_id);
  return node != nodes_.end() && node->second.life == NodeLife::kUp &&
         !FindNode(state_, node_id)->node().removed();
}

std::vector<FleetGroup> Fleet::Groups() const {
  std::vector<FleetGroup> groups = {{.placement = *PlacementOf(state_, kMetaGroup.value())}};
  for (const kv::v1::Keyspace& keyspace : state_.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      groups.push_back({.keyspace = &keyspace, .placement = placement});
    }
  }
  return groups;
}

FleetGroup Fleet::GroupOf(uint64_t group_id) const {
  return {.keyspace = FindGroupPlace(state_, group_id).keyspace,
          .placement = *PlacementOf(state_, group_id)};
}

bool Fleet::IsOfRaft(const FleetGroup& group) {
  return group.keyspace == nullptr || !IsQuorum(*group.keyspace);
}

bool Fleet::TakesPart(const ReplicaRef& replica) const {
  const auto damage = damaged_.find(replica.incarnation());
  return IsUp(NodeId(replica.node_id())) && (damage == damaged_.end() || !damage->second);
}

bool Fleet::IsWhole(const ReplicaRef& replica) const {
  return IsUp(NodeId(replica.node_id())) && !damaged_.contains(replica.incarnation());
}

// All that nodes hold of the group, whether these are up or not.
std::vector<ReplicaRef> Fleet::There(const FleetGroup& group) const {
  std::vector<ReplicaRef> there(group.placement.coming().begin(), group.placement.coming().end());
  for (const ReplicaRef& replica : group.placement.replicas()) {
    const ReplicaRef* const coming = ReplicaOn(NodeId(replica.node_id()), group.placement.coming());
    if (coming == nullptr || (!IsOfRaft(group) && coming->incarnation() != replica.incarnation())) {
      there.push_back(replica);
    }
  }
  return there;
}

bool Fleet::HaveMajority(const FleetGroup& group, const Voters& voters) const {
  const std::vector<ReplicaRef> there = There(group);
  const auto voting = std::count_if(there.begin(), there.end(), [&](const ReplicaRef& replica) {
    return voters.contains(replica.incarnation()) && TakesPart(replica);
  });
  return static_cast<size_t>(voting) > voters.size() / 2;
}

bool Fleet::CanBeFetched(const FleetGroup& group) const {
  const kv::v1::KeyspacePolicy& policy = group.keyspace->policy();
  const auto owners = static_cast<uint32_t>(group.placement.replicas_size());
  const uint32_t wrote = OwnersIn(policy.write_quorum(), owners);
  const uint32_t read = OwnersIn(policy.read_quorum(), owners);
  uint32_t left = 0;
  uint32_t readable = 0;
  uint32_t refusing = 0;
  for (const ReplicaRef& owner : group.placement.replicas()) {
    left += FindNode(state_, NodeId(owner.node_id()))->node().removed() ? 0 : 1;
    readable += IsWhole(owner) ? 1 : 0;
    refusing += IsUp(NodeId(owner.node_id())) ? 1 : 0;
  }
  return readable >= std::min(owners - wrote + 1, left) &&
         refusing >= std::min(owners - std::min(wrote, read) + 1, left);
}

bool Fleet::IsServing(const FleetGroup& group) const {
  return IsOfRaft(group) ? HaveMajority(group, voters_.at(group.placement.group_id()))
                         : CanBeFetched(group);
}

bool Fleet::CanChange(const FleetGroup& group) const {
  const std::vector<ReplicaRef> there = There(group);
  return IsServing(group) &&
         (!IsOfRaft(group) ||
          std::any_of(there.begin(), there.end(), [&](const ReplicaRef& replica) {
            return IsWhole(replica) &&
                   voters_.at(group.placement.group_id()).contains(replica.incarnation());
          }));
}

bool Fleet::CanDoWithout(const FleetGroup& group, const ReplicaRef& replica) const {
  if (!IsOfRaft(group)) {
    return CanBeFetched(group);
  }
  int voting = 0;
  int whole = 0;
  for (const ReplicaRef& other : group.placement.replicas()) {
    const bool counts = other.incarnation() != replica.incarnation();
    voting += counts && TakesPart(other) ? 1 : 0;
    whole += counts && IsWhole(other) ? 1 : 0;
  }
  return whole > 0 && voting > group.placement.replicas_size() / 2;
}

bool Fleet::CanEnd(const FleetGroup& group) const {
  const PartitionPlacement& placement = group.placement;
  const Voters now =
      IsOfRaft(group) ? voters_.at(placement.group_id()) : IncarnationsOf(placement.replicas());
  const bool all_there = std::all_of(
      placement.coming().begin(), placement.coming().end(), [&](const ReplicaRef& replica) {
        return now.contains(replica.incarnation()) || TakesPart(replica);
      });
  if (!all_there) {
    return false;
  }
  if (!IsOfRaft(group)) {
    return WasCancelled(placement) || CanBeFetched(group);
  }
  const Voters coming = IncarnationsOf(placement.coming());
  const bool only_leave = std::includes(now.begin(), now.end(), coming.begin(), coming.end());
  return HaveMajority(group, coming) && (only_leave ? IsServing(group) : CanChange(group));
}

}  // namespace quorate::fakes
