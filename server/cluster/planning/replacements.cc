#include "server/cluster/planning/replacements.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <tuple>
#include <utility>

#include "fmt/format.h"
#include "proto/keyspace_kind.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::BeginMove;
using internal::v1::ClusterState;
using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

// Chooses the next move for one partition.
class MoveChooser {
 public:
  MoveChooser(const Keyspace& keyspace, const PartitionPlacement& placement,
              const NodeConditions& nodes)
      : nodes_(nodes), result_{.keyspace = &keyspace, .placement = &placement} {}

  Replacement Choose(const ReplicaNeed& need) {
    if (result_.placement->coming_size() > 0) {
      ReplaceIncoming(need);
    } else {
      // Each region of a keyspace may need something else. The first move that can begin does.
      for (const auto move : {&MoveChooser::Fill, &MoveChooser::Relocate, &MoveChooser::Shrink,
                              &MoveChooser::Drain, &MoveChooser::Spread}) {
        if (!result_.begin) {
          (this->*move)(need);
        }
      }
    }
    if (!result_.begin && result_.why_not.empty()) {
      result_.why_not = need.why_unplaced;
    }
    result_.copies = need.lacking.size() + need.leaving.size();
    result_.has_majority = HasMajority();
    return std::move(result_);
  }

 private:
  [[nodiscard]] const kv::v1::KeyspacePolicy& policy() const { return result_.keyspace->policy(); }

  [[nodiscard]] bool ShareRegion(const ReplicaRef& replica, NodeId node) const {
    return policy().regions().empty() || nodes_.RegionOf(replica) == nodes_.RegionOf(node);
  }

  // With regional quorums, each region that has begun to serve needs one.
  [[nodiscard]] bool HasMajority() const {
    if (!HasRegionalQuorums(policy())) {
      return nodes_.HasMajority(*result_.placement, &NodeConditions::IsFit);
    }
    return std::ranges::all_of(policy().regions(), [this](const kv::v1::RegionCount& region) {
      const auto fit = std::ranges::count_if(result_.placement->replicas(), [&](const auto& each) {
        return nodes_.IsFit(each) && nodes_.RegionOf(each) == region.name();
      });
      return fit == 0 || 2 * fit > region.replicas();
    });
  }

  // Returns the surplus replicas, unfit ones first.
  [[nodiscard]] std::vector<const ReplicaRef*> SurplusOf(const ReplicaNeed& need) const {
    std::vector<const ReplicaRef*> surplus;
    for (const ReplicaRef& replica : result_.placement->replicas()) {
      if (std::ranges::count(need.surplus, NodeId(replica.node_id())) != 0) {
        surplus.insert(nodes_.IsFit(replica) ? surplus.end() : surplus.begin(), &replica);
      }
    }
    return surplus;
  }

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
    for (const NodeId node : to) {
      if (why.empty() && ReplicaOn(node, result_.placement->read_replicas()) != nullptr) {
        why = fmt::format("its read replica must leave node {} first", node.value());
      }
    }
    if (why.empty()) {
      result_.begin = std::move(begin);
      result_.nodes = std::move(busy);
      result_.why_not.clear();
    } else if (result_.why_not.empty()) {
      result_.why_not = std::move(why);
    }
  }

  // Replaces an incoming replica that is lost and whose node is drained.
  void ReplaceIncoming(const ReplicaNeed& need) {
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
    if (std::cmp_greater(result_.placement->coming_size(), policy().replicas())) {
      Try({newcomer}, {});
    }
    // Use any planned destination. Other leaving replicas can move later.
    std::vector<NodeId> destinations;
    for (const auto& [from, to] : need.leaving) {
      if (ShareRegion(*newcomer, to)) {
        destinations.push_back(to);
      }
    }
    if (!policy().regions().empty()) {  // they may have changed since the move began
      destinations.insert(destinations.end(), need.lacking.begin(), need.lacking.end());
    }
    for (const NodeId to : destinations) {
      // A rebuild on the same node needs at least three replicas.
      if (!result_.begin && (replicas.size() > 2 || ReplicaOn(to, replicas) == nullptr)) {
        Try({newcomer}, {to});
      }
    }
  }

  void Spread(const ReplicaNeed& need) {
    if (!need.spread || !result_.why_not.empty()) {
      return;
    }
    const ReplicaRef* const leaving = ReplicaOn(need.spread->from, result_.placement->replicas());
    if (nodes_.ObservationOf(*leaving).IsAvailable()) {
      Try({leaving}, {need.spread->to});
    }
    result_.rank = 2;
    result_.why_not.clear();  // it has all replicas that it wants
  }

  // Adds missing replicas, but only once a source replica is confirmed healthy.
  void Fill(const ReplicaNeed& need) {
    const auto& replicas = result_.placement->replicas();
    std::vector<NodeId> to = need.lacking;
    const auto has = static_cast<size_t>(replicas.size());
    const size_t wanted = policy().replicas();
    to.resize(AddedAtOnce(has, std::min(to.size(), wanted - std::min(has, wanted)), wanted));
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

  // Moves a replica from a region that has too many to one that has too few.
  void Relocate(const ReplicaNeed& need) {
    // After a recovery, the sole copies of all partitions would gather on the first new node.
    if (const auto& replicas = result_.placement->replicas();
        replicas.size() == 1 && policy().replicas() > 1 && !nodes_.IsDrained(replicas[0])) {
      return;
    }
    const std::vector<const ReplicaRef*> surplus = SurplusOf(need);
    for (size_t i = 0; !surplus.empty() && !result_.begin && i < need.lacking.size(); ++i) {
      Try({surplus.front()}, {need.lacking[i]});
      result_.rank = nodes_.IsFit(*surplus.front()) ? 1 : 0;
    }
  }

  // Drops the surplus in one move, but only once most of the rest are confirmed healthy.
  void Shrink(const ReplicaNeed& need) {
    const auto& replicas = result_.placement->replicas();
    if (std::cmp_less_equal(replicas.size(), policy().replicas())) {
      return;
    }
    std::vector<const ReplicaRef*> leaving = SurplusOf(need);
    leaving.resize(static_cast<size_t>(replicas.size()) - policy().replicas());
    const auto sound = std::ranges::count_if(replicas, [&](const ReplicaRef& replica) {
      return nodes_.IsSound(replica) && std::ranges::count(leaving, &replica) == 0;
    });
    result_.rank = 1;
    if (std::cmp_greater(2 * sound, policy().replicas())) {
      Try(leaving, {});
    } else {
      result_.why_not = "too few of the replicas that stay are known to be healthy";
    }
  }

  // Moves one replica off a drained node, preferring a lost replica and an available destination.
  void Drain(const ReplicaNeed& need) {
    // If destinations are scarce, one planned for an additional replica takes a leaving one.
    std::vector<NodeId> to = need.lacking;
    for (const auto& [from, target] : need.leaving) {
      to.push_back(target);
    }
    while (!result_.begin) {  // a move that cannot end in one region must not hold up the others
      const ReplicaRef* first = nullptr;
      for (const ReplicaRef& replica : result_.placement->replicas()) {
        if (nodes_.IsDrained(replica) &&
            (first == nullptr || nodes_.IsFit(replica) < nodes_.IsFit(*first)) &&
            std::ranges::any_of(to, [&](NodeId node) { return ShareRegion(replica, node); })) {
          first = &replica;
        }
      }
      if (first == nullptr) {
        return;
      }
      const NodeId there = std::ranges::max(to, {}, [&](NodeId node) {
        return std::pair(ShareRegion(*first, node), nodes_.ObservationOf(node).IsAvailable());
      });
      const bool is_first_try = result_.why_not.empty();
      Try({first}, {there});
      if (is_first_try || result_.begin) {
        result_.rank = nodes_.IsFit(*first) ? 1 : 0;
      }
      std::erase_if(to, [&](NodeId node) { return ShareRegion(*first, node); });
    }
  }

  const NodeConditions& nodes_;
  Replacement result_;
};

}  // namespace

absl::StatusOr<std::vector<ReplicaMove>> PlanMoves(const ClusterState& state,
                                                   const NodeObservations& observed, NodeId node) {
  const NodeConditions nodes(state, observed);
  const ReplacementPlan plan =
      ReplacementPlanFor(nodes, DiskCapacities(state, observed), Avoid::kUnavailableNodes);
  for (const Unplaced& unplaced : plan.unplaced) {
    if (!unplaced.of_read_replica &&
        (unplaced.region.empty() || unplaced.region == nodes.RegionOf(node))) {
      return absl::FailedPreconditionError(unplaced.why);
    }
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

std::vector<Replacement> ReplacementsFor(const NodeConditions& nodes, const ClusterNeeds& needs) {
  std::map<uint64_t, const Keyspace*> keyspaces;
  for (const Keyspace& keyspace : nodes.state().keyspaces()) {
    keyspaces[keyspace.keyspace_id()] = &keyspace;
  }
  std::vector<Replacement> replacements;
  for (const auto& [place, need] : needs.replicas) {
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
