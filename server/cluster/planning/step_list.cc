#include "server/cluster/planning/step_list.h"

#include <algorithm>

#include "server/cluster/state/cluster_state_moves.h"

namespace quorate {
namespace {

using Replicas = google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>;

void AddNodesOnlyIn(const Replicas& a, const Replicas& b, std::set<NodeId>* nodes) {
  for (const kv::v1::ReplicaRef& replica : a) {
    const bool in_both = std::any_of(b.begin(), b.end(), [&replica](const auto& other) {
      return other.incarnation() == replica.incarnation();
    });
    if (!in_both) {
      nodes->emplace(replica.node_id());
    }
  }
}

}  // namespace

void StepList::CountOpen(const kv::v1::PartitionPlacement& move) {
  std::set<NodeId> nodes;
  AddNodesOnlyIn(move.coming(), move.replicas(), &nodes);
  AddNodesOnlyIn(move.replicas(), move.coming(), &nodes);
  for (const NodeId node : nodes) {
    ++moves_[node];
  }
}

void StepList::Cancel(const kv::v1::PartitionPlacement& move) {
  touched_.insert(move.group_id());
  internal::v1::CancelMove* const cancel = steps_.emplace_back().mutable_cancel_move();
  cancel->set_group_id(move.group_id());
  cancel->set_placement_epoch(move.epoch());
}

void StepList::PreferLeader(const kv::v1::PartitionPlacement& placement, NodeId node) {
  touched_.insert(placement.group_id());
  internal::v1::PreferLeader* const prefer = steps_.emplace_back().mutable_prefer_leader();
  prefer->set_group_id(placement.group_id());
  prefer->set_node_id(node.value());
  prefer->set_placement_epoch(placement.epoch());
}

void StepList::ChangeReadReplica(internal::v1::ChangeReadReplica change, uint32_t filling_max) {
  const NodeId to(change.to_node());
  if (Touches(change.group_id()) ||
      (!to.IsZero() && (filling_[to] >= filling_max || !StillFits(change.group_id(), to)))) {
    return;
  }
  if (!to.IsZero()) {
    CountFilling(to);
    disks_.Take(to, change.group_id());
  }
  touched_.insert(change.group_id());
  *steps_.emplace_back().mutable_change_read_replica() = std::move(change);
}

void StepList::BeginAtOnce(internal::v1::BeginMove begin) {
  if (touched_.insert(begin.group_id()).second) {
    *steps_.emplace_back().mutable_begin_move() = std::move(begin);
  }
}

bool StepList::IsBelowMoveLimit(const std::set<NodeId>& nodes, uint32_t moves_max) const {
  return std::all_of(nodes.begin(), nodes.end(), [this, moves_max](NodeId node) {
    const auto moves = moves_.find(node);
    return moves == moves_.end() || moves->second < moves_max;
  });
}

bool StepList::StillFits(uint64_t group_id, NodeId node) const {
  const DiskFit planned = planned_by_.FitOn(node, group_id);
  // Only a rebuild is planned on a disk where the replica does not fit.
  return planned == DiskFit::kNone ? disks_.FitsRebuild(node, group_id)
                                   : disks_.FitOn(node, group_id) == planned;
}

void StepList::BeginWithinLimits(internal::v1::BeginMove begin, const std::set<NodeId>& nodes) {
  const auto fits = [&](uint64_t node) { return StillFits(begin.group_id(), NodeId(node)); };
  if (!IsBelowMoveLimit(nodes) || Touches(begin.group_id()) ||
      !std::all_of(begin.to_nodes().begin(), begin.to_nodes().end(), fits)) {
    return;
  }
  for (const uint64_t node : begin.to_nodes()) {
    disks_.Take(NodeId(node), begin.group_id());
  }
  for (const NodeId node : nodes) {
    ++moves_[node];
  }
  BeginAtOnce(std::move(begin));
}

}  // namespace quorate
