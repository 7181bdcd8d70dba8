#include "server/cluster/planning/meta_step.h"

#include <algorithm>
#include <utility>

#include "server/cluster/planning/meta_voters.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::BeginMove;
using internal::v1::ClusterState;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

struct VoterGoal {
  MetaNodes nodes;
  size_t wanted = 0;
};

VoterGoal VoterGoalFor(const ClusterState& state, const Replicas& voters,
                       const NodeConditions& conditions, const DiskCapacities& disks) {
  VoterGoal goal;
  goal.nodes.full = disks.FullNodes();
  size_t staying = 0;
  size_t replaced = 0;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const kv::v1::Node& node = record.node();
    const NodeId node_id(node.node_id());
    const PlacementNode placed{.node_id = node_id, .zone = node.zone(), .weight = node.weight()};
    const bool alive = conditions.ObservationOf(node_id).IsAvailable();
    const bool leaves = conditions.IsDrained(node_id);
    const bool votes = ReplicaOn(node_id, voters) != nullptr;
    staying += leaves ? 0 : 1;
    replaced += leaves && votes && conditions.ObservationOf(node_id).replaced ? 1 : 0;
    if (votes) {
      // Unresponsive voters count too, so that a restart does not cost a voter its place.
      (leaves ? goal.nodes.leaving : goal.nodes.voters).push_back(placed);
      if (!alive) {
        goal.nodes.silent.insert(node_id);
      }
    } else if (alive && !leaves) {
      goal.nodes.candidates.push_back(placed);
    }
  }
  // Three live voters outlast as many more failures as four of five do, so repair may go from five
  // to three. It never goes to one, which would not outlast any.
  constexpr size_t kVotersKept = 3;
  goal.wanted = MetaVotersWanted(std::max(staying, std::min(kVotersKept, staying + replaced)));
  return goal;
}

BeginMove Begin(const PartitionPlacement& meta, const Replicas& voters, const MetaChange& change) {
  BeginMove begin;
  begin.set_group_id(meta.group_id());
  begin.set_placement_epoch(meta.epoch());
  for (const NodeId node : change.leaves) {
    begin.add_leaving(ReplicaOn(node, voters)->incarnation());
  }
  for (const NodeId node : change.comes) {
    begin.add_to_nodes(node.value());
  }
  return begin;
}

// Returns the move for `change`, if it can complete.
std::optional<BeginMove> Due(const PartitionPlacement& meta, const Replicas& voters,
                             const MetaChange& change, const NodeConditions& nodes) {
  if (change == MetaChange()) {
    return std::nullopt;
  }
  BeginMove begin = Begin(meta, voters, change);
  return WhyMoveCannotEnd(nullptr, AsBegun(nullptr, meta, begin), nodes).empty()
             ? std::optional(std::move(begin))
             : std::nullopt;
}

}  // namespace

std::optional<BeginMove> MetaStep(const ClusterState& state, const NodeObservations& observed,
                                  const DiskCapacities& disks) {
  const PartitionPlacement meta = *PlacementOf(state, kMetaGroup.value());
  const NodeConditions nodes(state, observed);
  if (meta.coming().empty()) {
    const VoterGoal goal = VoterGoalFor(state, meta.replicas(), nodes, disks);
    return Due(meta, meta.replicas(), NextMetaChange(goal.nodes, goal.wanted), nodes);
  }
  const ReplicaRef* const newcomer = IncomingToReplace(nullptr, meta, nodes);
  if (newcomer == nullptr) {
    return std::nullopt;
  }
  // Only the lost newcomer may leave now. It is replaced, unless enough voters remain.
  VoterGoal goal = VoterGoalFor(state, meta.coming(), nodes, disks);
  const NodeId lost(newcomer->node_id());
  std::erase_if(goal.nodes.leaving, [lost](const auto& node) { return node.node_id != lost; });
  const MetaChange change = goal.nodes.voters.size() >= goal.wanted
                                ? MetaChange{.leaves = {lost}}
                                : NextMetaChange(goal.nodes, goal.wanted);
  return Due(meta, meta.coming(), change, nodes);
}

}  // namespace quorate
