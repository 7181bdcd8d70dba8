#include "server/cluster/planning/replacements.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <tuple>
#include <utility>

#include "proto/keyspace_kind.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/placement/replacement_planner.h"

namespace quorate {
namespace {

using internal::v1::BeginMove;
using internal::v1::ClusterState;
using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

// What the planner says of one partition.
struct Need {
  std::vector<NodeId> lacking{};                     // nodes for replicas that it lacks
  std::vector<std::pair<NodeId, NodeId>> leaving{};  // from a drained node to another one
  std::optional<ReplicaMove> spread{};
  std::vector<NodeId> surplus{};
  std::string why_unplaced{};
};
using Needs = std::map<std::pair<uint64_t /*keyspace*/, uint32_t /*partition*/>, Need>;

Needs NeedsIn(ReplacementPlan plan) {
  Needs needs;
  for (const PlannedReplacement& planned : plan.replacements) {
    const ReplicaMove& move = planned.move;
    Need& need = needs[{move.keyspace_id, move.partition}];
    if (planned.reason == MoveReason::kLacks) {
      need.lacking.push_back(move.to);
    } else if (planned.reason == MoveReason::kLeaves) {
      need.leaving.emplace_back(move.from, move.to);
    } else if (planned.reason == MoveReason::kSurplus) {
      need.surplus.push_back(move.from);
    } else {
      need.spread = move;
    }
  }
  for (Unplaced& unplaced : plan.unplaced) {
    needs[{unplaced.keyspace_id, unplaced.partition}].why_unplaced = std::move(unplaced.why);
  }
  return needs;
}

// Chooses the next move for one partition.
class MoveChooser {
 public:
  MoveChooser(const Keyspace& keyspace, const PartitionPlacement& placement,
              const NodeConditions& nodes)
      : nodes_(nodes), result_{.keyspace = &keyspace, .placement = &placement} {}

  Replacement Choose(const Need& need) {
    if (result_.placement->coming_size() > 0) {
      ReplaceIncoming(need);
    } else if (!need.surplus.empty()) {
      Shrink(need.surplus);
    } else if (need.spread) {
      Spread(*need.spread);
    } else {
      Fill(need);
      if (!result_.begin) {
        Drain(need);
      }
    }
    if (!result_.begin && result_.why_not.empty()) {
      result_.why_not = need.why_unplaced;
    }
    result_.copies = need.lacking.size() + need.leaving.size();
    const auto& replicas = result_.placement->replicas();
    const auto is_fit = [this](const ReplicaRef& replica) { return nodes_.IsFit(replica); };
    result_.has_majority = 2 * std::ranges::count_if(replicas, is_fit) > replicas.size();
    return std::move(result_);
  }

 private:
  void Try(const std::vector<const ReplicaRef*>& leaving, const std::vector<NodeId>& to) {
    BeginMove begin;
    begin.set_group_id(result_.placement->group_id());
    begin.set_placement_epoch(result_.placement->epoch());
    std::set<NodeId> busy(to.begin(), to.end());
    for (const ReplicaRef* replica : leaving) {
      begin.add_leaving(replica->incarnation());
      // An unavailable node sends no data, so it does not count as busy.
      if (nodes_.ObservationOf(*replica).IsAvailable()) {
        busy.emplace(replica->node_id());
      }
    }
    for (const NodeId node : to) {
      begin.add_to_nodes(node.value());
    }
    std::string why = WhyMoveCannotEnd(
        result_.keyspace, AsBegun(result_.keyspace, *result_.placement, begin), nodes_);
    if (why.empty()) {
      result_.begin = std::move(begin);
      result_.nodes = std::move(busy);
      result_.why_not.clear();
    } else if (result_.why_not.empty()) {
      result_.why_not = std::move(why);
    }
  }

  // Replaces an incoming replica that is lost and whose node is drained.
  void ReplaceIncoming(const Need& need) {
    const ReplicaRef* const newcomer =
        IncomingToReplace(result_.keyspace, *result_.placement, nodes_);
    if (newcomer == nullptr) {
      return;
    }
    // The successor of a sole replica may already be the only voter and hold unique data, so it
    // stays listed until the group settles. If it is gone for good, the move is cancelled.
    const auto& replicas = result_.placement->replicas();
    if (replicas.size() == 1 && !IsQuorum(*result_.keyspace)) {
      return;
    }
    if (!need.surplus.empty()) {
      Try({newcomer}, {});
    }
    // Use any planned destination. Other leaving replicas can move later.
    for (const auto& [from, to] : need.leaving) {
      // A rebuild on the same node needs at least three replicas.
      if (!result_.begin && (replicas.size() > 2 || ReplicaOn(to, replicas) == nullptr)) {
        Try({newcomer}, {to});
      }
    }
  }

  void Spread(const ReplicaMove& move) {
    const ReplicaRef* const leaving = ReplicaOn(move.from, result_.placement->replicas());
    if (nodes_.ObservationOf(*leaving).IsAvailable()) {
      Try({leaving}, {move.to});
    }
    result_.rank = 2;
    result_.why_not.clear();  // it has all replicas that it wants
  }

  // Adds missing replicas, but only once a source replica is confirmed healthy.
  void Fill(const Need& need) {
    const auto& replicas = result_.placement->replicas();
    std::vector<NodeId> to = need.lacking;
    to.resize(AddedAtOnce(static_cast<size_t>(replicas.size()), to.size(),
                          result_.keyspace->policy().replicas()));
    if (to.empty() || IsQuorum(*result_.keyspace)) {
      return;
    }
    if (std::none_of(replicas.begin(), replicas.end(),
                     [this](const ReplicaRef& replica) { return nodes_.IsSound(replica); })) {
      result_.why_not = "no replica is known to be healthy enough to copy from";
      return;
    }
    Try({}, to);
  }

  // Drops the surplus in one move, but only once most of the rest are confirmed healthy.
  void Shrink(const std::vector<NodeId>& surplus) {
    std::vector<const ReplicaRef*> leaving;
    uint32_t sound = 0;
    for (const ReplicaRef& replica : result_.placement->replicas()) {
      if (std::ranges::find(surplus, NodeId(replica.node_id())) != surplus.end()) {
        leaving.push_back(&replica);
      } else if (nodes_.IsSound(replica)) {
        ++sound;
      }
    }
    result_.rank = 1;
    if (2 * sound > result_.keyspace->policy().replicas()) {
      Try(leaving, {});
    } else {
      result_.why_not = "too few of the replicas that stay are known to be healthy";
    }
  }

  // Moves one replica off a drained node, preferring a lost replica and an available destination.
  void Drain(const Need& need) {
    std::vector<const ReplicaRef*> leaving;
    for (const ReplicaRef& replica : result_.placement->replicas()) {
      if (nodes_.IsDrained(replica)) {
        leaving.push_back(&replica);
      }
    }
    // If destinations are scarce, one planned for an additional replica takes a leaving one.
    std::vector<NodeId> to = need.lacking;
    for (const auto& [from, target] : need.leaving) {
      to.push_back(target);
    }
    if (leaving.empty() || to.empty()) {
      return;
    }
    const ReplicaRef* const first = *std::min_element(
        leaving.begin(), leaving.end(), [this](const ReplicaRef* a, const ReplicaRef* b) {
          return nodes_.IsFit(*a) < nodes_.IsFit(*b);
        });
    const NodeId there = *std::max_element(to.begin(), to.end(), [this](NodeId a, NodeId b) {
      return nodes_.ObservationOf(a).IsAvailable() < nodes_.ObservationOf(b).IsAvailable();
    });
    Try({first}, {there});
    result_.rank = nodes_.IsFit(*first) ? 1 : 0;
  }

  const NodeConditions& nodes_;
  Replacement result_;
};

// Returns a sentence that names nodes with failed disks, which would otherwise seem eligible.
std::string FailedDisksNote(const std::vector<FleetNode>& fleet, const NodeObservations& observed) {
  std::vector<NodeId> failed;
  for (const FleetNode& each : fleet) {
    if (each.use == NodeUse::kKeeps && observed.contains(each.node.node_id) &&
        observed.at(each.node.node_id).disk.failed) {
      failed.push_back(each.node.node_id);
    }
  }
  return failed.empty() ? "" : ". A disk has failed on " + NamesOf(failed);
}

// A node that is silent takes replicas like others, or its restart would spread them badly; one
// that `keeps` gets none.
template <class Keeps>
ReplacementPlan PlanFor(const ClusterState& state, const NodeObservations& observed,
                        const DiskCapacities& disks, const Keeps& keeps) {
  const NodeConditions nodes(state, observed);
  std::vector<FleetNode> fleet;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const kv::v1::Node& node = record.node();
    const NodeId node_id(node.node_id());
    const bool leaves = nodes.IsDrained(node_id);
    const bool takes = !keeps(nodes.ObservationOf(node_id));
    fleet.push_back({.node = {.node_id = node_id, .zone = node.zone(), .weight = node.weight()},
                     .use = leaves  ? NodeUse::kLeaves
                            : takes ? NodeUse::kTakes
                                    : NodeUse::kKeeps,
                     .capacity = disks.CapacityOn(node_id)});
  }
  std::vector<PlacedKeyspace> keyspaces;
  for (const Keyspace& keyspace : state.keyspaces()) {
    keyspaces.push_back(AsPlaced(keyspace, nodes, disks));
  }
  ReplacementPlan plan = PlanReplacements(fleet, keyspaces);
  const std::string failed = FailedDisksNote(fleet, observed);
  for (Unplaced& unplaced : plan.unplaced) {
    unplaced.why += failed;
  }
  return plan;
}

}  // namespace

PartitionOwners TargetOwners(const PartitionPlacement& placement) {
  PartitionOwners owners;
  for (const ReplicaRef& replica :
       placement.coming().empty() ? placement.replicas() : placement.coming()) {
    owners.emplace_back(replica.node_id());
  }
  return owners;
}

PlacedKeyspace AsPlaced(const Keyspace& keyspace, const NodeConditions& nodes,
                        const DiskCapacities& disks) {
  PlacedKeyspace placed{.keyspace_id = keyspace.keyspace_id(),
                        .replicas = keyspace.policy().replicas(),
                        .partitions = {},
                        .has_leaders = !IsQuorum(keyspace)};
  placed.partitions.reserve(static_cast<size_t>(keyspace.partitions_size()));
  for (const PartitionPlacement& placement : keyspace.partitions()) {
    const auto partition = static_cast<uint32_t>(placed.partitions.size());
    placed.partitions.push_back(TargetOwners(placement));
    placed.bytes.push_back(disks.BytesOf(placement.group_id()));
    if (disks.IsInNeed(placement.group_id())) {
      placed.in_need.insert(partition);
    }
    if (placed.partitions.back().size() <= placed.replicas) {
      continue;  // only a partition with a surplus needs `unfit`
    }
    for (const ReplicaRef& replica : placement.replicas()) {
      if (!nodes.IsFit(replica)) {
        placed.unfit.emplace(partition, replica.node_id());
      }
    }
  }
  return placed;
}

absl::StatusOr<std::vector<ReplicaMove>> PlanMoves(const ClusterState& state,
                                                   const NodeObservations& observed) {
  const ReplacementPlan plan =
      PlanFor(state, observed, DiskCapacities(state, observed),
              [](const NodeObservation& seen) { return !seen.IsAvailable(); });
  if (!plan.unplaced.empty()) {
    return absl::FailedPreconditionError(plan.unplaced.front().why);
  }
  std::vector<ReplicaMove> moves;
  for (const PlannedReplacement& planned : plan.replacements) {
    if (planned.reason != MoveReason::kSpread) {
      moves.push_back(planned.move);
    }
  }
  return moves;
}

size_t AddedAtOnce(size_t has, size_t places, size_t wanted) {
  const size_t after = has + places;
  return places > 0 && after % 2 == 0 && after < wanted ? places - 1 : places;
}

std::vector<Replacement> ReplacementsFor(const ClusterState& state,
                                         const NodeObservations& observed,
                                         const DiskCapacities& disks) {
  const Needs needs = NeedsIn(
      PlanFor(state, observed, disks, [](const NodeObservation& seen) { return seen.IsLost(); }));
  const NodeConditions nodes(state, observed);
  std::map<uint64_t, const Keyspace*> keyspaces;
  for (const Keyspace& keyspace : state.keyspaces()) {
    keyspaces[keyspace.keyspace_id()] = &keyspace;
  }
  std::vector<Replacement> replacements;
  for (const auto& [place, need] : needs) {
    const Keyspace& keyspace = *keyspaces.at(place.first);
    const PartitionPlacement& placement = keyspace.partitions(static_cast<int>(place.second));
    replacements.push_back(MoveChooser(keyspace, placement, nodes).Choose(need));
  }
  // No client waits for a hidden keyspace. A quorum partition without a majority of its owners may
  // refuse requests until it has a new one.
  std::ranges::sort(replacements, {}, [](const Replacement& each) {
    return std::tuple(each.rank, IsHidden(*each.keyspace), each.has_majority,
                      each.keyspace->keyspace_id(), each.placement->partition());
  });
  return replacements;
}

}  // namespace quorate
