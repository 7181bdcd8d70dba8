#include "server/cluster/state/meta_step.h"

#include <algorithm>
#include <utility>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/meta_voters.h"
#include "server/cluster/state/move_end.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::BeginMove;
using internal::v1::ClusterState;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

struct Wish {
  MetaNodes nodes;
  size_t wanted = 0;
};

Wish WishFor(const ClusterState& state, const Replicas& voters, const NodeConditions& standings,
             const DiskCapacities& rooms) {
  Wish wish;
  wish.nodes.full = rooms.FullNodes();
  size_t staying = 0;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const kv::v1::Node& node = record.node();
    const NodeId node_id(node.node_id());
    const PlacementNode placed{.node_id = node_id, .zone = node.zone(), .weight = node.weight()};
    const bool alive = standings.SightOf(node_id).IsThere();
    const bool leaves = node.drained() || node.removed();
    staying += leaves ? 0 : 1;
    if (ReplicaOn(node_id, voters) != nullptr) {
      // Silent ones as well: a voter that is restarted keeps its place.
      (leaves ? wish.nodes.leaving : wish.nodes.voters).push_back(placed);
      if (!alive) {
        wish.nodes.silent.insert(node_id);
      }
    } else if (alive && !leaves) {
      wish.nodes.candidates.push_back(placed);
    }
  }
  wish.wanted = MetaVotersWanted(staying);
  return wish;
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

std::optional<BeginMove> MetaStep(const ClusterState& state, const NodeSights& sights,
                                  const DiskCapacities& rooms) {
  const PartitionPlacement meta = *PlacementOf(state, kMetaGroup.value());
  const NodeConditions nodes(state, sights);
  if (meta.coming().empty()) {
    const Wish wish = WishFor(state, meta.replicas(), nodes, rooms);
    return Due(meta, meta.replicas(), NextMetaChange(wish.nodes, wish.wanted), nodes);
  }
  const ReplicaRef* const newcomer = Retractable(meta);
  if (newcomer == nullptr || nodes.IsFit(*newcomer) || !nodes.IsDrained(*newcomer)) {
    return std::nullopt;
  }
  // Only that one may leave now, for another one, or for none where there are enough without it.
  Wish wish = WishFor(state, meta.coming(), nodes, rooms);
  const NodeId lost(newcomer->node_id());
  std::erase_if(wish.nodes.leaving, [lost](const auto& node) { return node.node_id != lost; });
  const MetaChange change = wish.nodes.voters.size() >= wish.wanted
                                ? MetaChange{.leaves = {lost}}
                                : NextMetaChange(wish.nodes, wish.wanted);
  return Due(meta, meta.coming(), change, nodes);
}

}  // namespace quorate
