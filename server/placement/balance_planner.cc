#include "server/placement/balance_planner.h"

#include <xxhash.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "server/placement/leader_balance.h"
#include "server/placement/load_counter.h"
#include "server/placement/node_list.h"
#include "server/placement/node_loads.h"
#include "server/placement/zone_tree.h"
#include "server/placement/zone_use.h"

namespace quorate {
namespace {

std::vector<PlacementNode> PlacementNodesOf(const std::vector<FleetNode>& fleet) {
  std::vector<PlacementNode> nodes;
  nodes.reserve(fleet.size());
  for (const FleetNode& each : fleet) {
    nodes.push_back(each.node);
  }
  return nodes;
}

// Plans greedily, and changes its copy of the placements with each move.
class BalancePlanner {
 public:
  // Both are sorted by id, and there is at least one node.
  BalancePlanner(std::vector<FleetNode> fleet, std::vector<PlacedKeyspace> keyspaces)
      : fleet_(std::move(fleet)), keyspaces_(std::move(keyspaces)) {}

  BalancePlan Plan() {
    CountLeaders();
    for (NodeIndex node = 0; node < nodes_.size(); ++node) {
      if (fleet_[node].sheds) {
        Shed(node);
      }
    }
    for (const Goal goal : {Goal::kKeyspace, Goal::kAll}) {
      first_kind_ = plan_.moves == 0;
      for (PlacedKeyspace& keyspace : keyspaces_) {
        Even(goal, &keyspace);
      }
    }
    if (std::ranges::all_of(keyspaces_, [](const auto& each) { return each.moving.empty(); })) {
      plan_.leaders = PlanLeaders(kLeaderChangesMax);
      plan_.leader_changes = plan_.leaders.empty() ? 0 : PlanLeaders(SIZE_MAX).size();
    }
    return std::move(plan_);
  }

 private:
  enum class Goal : uint8_t { kKeyspace, kAll };
  // The partitions of one keyspace that a node could give away.
  using Offer = std::vector<uint32_t>;

  void CountLeaders() {
    for (const PlacedKeyspace& keyspace : keyspaces_) {
      if (!keyspace.has_leaders) {
        continue;
      }
      with_leaders_.push_back(&keyspace);
      for (const PartitionOwners& owners : keyspace.partitions) {
        if (const auto leader = LeaderOf(owners)) {
          ++leads_[*leader];
        }
      }
    }
    leader_bounds_ = counter_.Of(with_leaders_).bounds;
    for (NodeIndex node = 0; node < nodes_.size(); ++node) {
      const LoadBounds& bounds = loads_.bounds()[node];
      plan_.loads.push_back({.node_id = nodes_.IdOf(node),
                             .replicas = loads_.load(node),
                             .leaders = leads_[node],
                             .fair_share = bounds.fair_share,
                             .least = bounds.least,
                             .most = bounds.most,
                             .leader_share = leader_bounds_[node].leader_share});
    }
  }

  // A region may have no replica of a partition yet.
  [[nodiscard]] std::optional<NodeIndex> LeaderOf(const PartitionOwners& owners) const {
    return owners.empty() ? std::nullopt : nodes_.IndexOf(owners.front());
  }

  // Returns the index of a node that holds a replica of a partition that is not fixed.
  [[nodiscard]] NodeIndex IndexOf(NodeId owner) const { return nodes_.IndexOf(owner).value_or(0); }

  [[nodiscard]] std::vector<Offer> OffersOf(const PlacedKeyspace& keyspace) const {
    std::vector<Offer> offers(nodes_.size());
    for (uint32_t partition = 0; partition < keyspace.partitions.size(); ++partition) {
      if (keyspace.fixed.contains(partition)) {
        continue;
      }
      for (const NodeId owner : keyspace.partitions[partition]) {
        offers[IndexOf(owner)].push_back(partition);
      }
    }
    // In one order for all nodes, the same partitions would leave them all. Old and new nodes would
    // then share none, and the replicas of a dead node could go to only a few others.
    for (NodeIndex node = 0; node < offers.size(); ++node) {
      const uint64_t seed = keyspace.keyspace_id << 32 ^ nodes_.IdOf(node).value();
      std::ranges::sort(offers[node], {}, [seed](uint32_t each) {
        return XXH3_64bits_withSeed(&each, sizeof(each), seed);
      });
    }
    return offers;
  }

  bool CanMove(const PlacedKeyspace& keyspace, uint32_t partition, NodeIndex from, NodeIndex to) {
    if (fleet_[to].capacity.FitOf(keyspace.BytesOf(partition)) != DiskFit::kHasSpace) {
      return false;
    }
    const PartitionOwners& owners = keyspace.partitions[partition];
    for (const NodeId owner : owners) {
      use_.Add(IndexOf(owner));
    }
    const bool is_free = !use_.Has(to);
    use_.Remove(from);
    const bool can = is_free && use_.Compare(to, from) <= 0;
    use_.Add(from);
    for (const NodeId owner : owners) {
      use_.Remove(IndexOf(owner));
    }
    return can;
  }

  void Move(PlacedKeyspace* keyspace, uint32_t partition, NodeIndex from, NodeIndex to,
            bool helps_now) {
    const ReplicaMove move = keyspace->MoveOf(partition, nodes_.IdOf(from), nodes_.IdOf(to));
    if (keyspace->moving.insert(partition).second && helps_now) {
      plan_.ready.push_back(move);
    }
    ++plan_.moves;
    std::ranges::replace(keyspace->partitions[partition], move.from, move.to);
    loads_.Remove(from);
    loads_.Add(to);
  }

  void Shed(NodeIndex from) {
    PlacedKeyspace* largest = nullptr;
    uint32_t chosen = 0;
    std::vector<NodeIndex> targets;
    for (PlacedKeyspace& keyspace : keyspaces_) {
      const std::vector<Offer> offers = OffersOf(keyspace);
      for (const uint32_t partition : offers[from]) {
        if (keyspace.moving.contains(partition) ||
            keyspace.BytesOf(partition) <=
                (largest == nullptr ? kEmptyReplicaBytes : largest->BytesOf(chosen))) {
          continue;
        }
        std::vector<NodeIndex> possible = NodesOf(keyspace);
        std::erase_if(possible,
                      [&](NodeIndex to) { return !CanMove(keyspace, partition, from, to); });
        if (!possible.empty()) {
          largest = &keyspace;
          chosen = partition;
          targets = std::move(possible);
        }
      }
    }
    if (largest != nullptr) {
      loads_.BeginKeyspace(counter_.Of({largest}));
      Move(largest, chosen, from, *BestTaker(&targets), /*helps_now=*/true);
    }
  }

  [[nodiscard]] std::vector<NodeIndex> NodesOf(const PlacedKeyspace& keyspace) const {
    std::vector<NodeIndex> all;
    for (NodeIndex node = 0; node < nodes_.size(); ++node) {
      if (nodes_.nodes()[node].IsIn(keyspace.region)) {
        all.push_back(node);
      }
    }
    return all;
  }

  std::vector<NodeIndex>::iterator BestTaker(std::vector<NodeIndex>* takers) const {
    return std::ranges::min_element(
        *takers, [this](NodeIndex a, NodeIndex b) { return loads_.Prefers(a, b); });
  }

  // Returns the nodes whose replica would serve the goal better on `to`, the best first. `offers`
  // is empty until they are needed.
  [[nodiscard]] std::vector<NodeIndex> GiversFor(NodeIndex to, Goal goal,
                                                 std::vector<NodeIndex> givers,
                                                 const std::vector<Offer>& offers) const {
    std::erase_if(givers, [&](NodeIndex from) {
      return from == to || (!offers.empty() && offers[from].empty()) ||
             !(goal == Goal::kAll ? loads_.Helps(from, to) : loads_.OfMove(from, to)[0] < 0);
    });
    std::ranges::sort(givers,
                      [this](NodeIndex a, NodeIndex b) { return loads_.PrefersToGive(a, b); });
    return givers;
  }

  // Removes a partition that can move from `offer`, and returns it. One at rest can begin sooner.
  std::optional<uint32_t> Take(const PlacedKeyspace& keyspace, NodeIndex from, NodeIndex to,
                               Offer* offer) {
    for (const bool moving : {false, true}) {
      const auto found = std::ranges::find_if(*offer, [&](uint32_t partition) {
        return keyspace.moving.contains(partition) == moving &&
               CanMove(keyspace, partition, from, to);
      });
      if (found != offer->end()) {
        const uint32_t partition = *found;
        offer->erase(found);
        return partition;
      }
    }
    return std::nullopt;
  }

  void Even(Goal goal, PlacedKeyspace* keyspace) {
    const HeldReplicas own = counter_.Of({keyspace});
    loads_.BeginKeyspace(own);
    loads_now_.BeginKeyspace(own);
    std::vector<Offer> offers;
    std::set<std::pair<NodeIndex, NodeIndex>> impossible;
    const std::vector<NodeIndex> all = NodesOf(*keyspace);
    for (std::vector<NodeIndex> takers = all; !takers.empty() && plan_.moves < kBalanceMovesMax;) {
      const auto to = BestTaker(&takers);
      const std::vector<NodeIndex> givers = GiversFor(*to, goal, all, offers);
      if (givers.empty()) {
        return;  // then the other takers have none either
      }
      if (offers.empty()) {
        offers = OffersOf(*keyspace);
      }
      const size_t before = plan_.moves;
      for (auto from = givers.begin(); from != givers.end() && plan_.moves == before; ++from) {
        if (impossible.contains({*from, *to})) {
          continue;
        }
        if (const auto partition = Take(*keyspace, *from, *to, &offers[*from])) {
          Move(keyspace, *partition, *from, *to, first_kind_ && loads_now_.Helps(*from, *to));
        } else {
          impossible.emplace(*from, *to);
        }
      }
      if (plan_.moves == before) {
        takers.erase(to);
      }
    }
  }

  std::vector<ReplicaMove> PlanLeaders(size_t changes_max) {
    std::vector<uint64_t> leads = leads_;
    std::vector<ReplicaMove> changes;
    for (const PlacedKeyspace* keyspace : with_leaders_) {
      if (changes.size() < changes_max) {
        EvenLeaders(*keyspace, changes_max - changes.size(), &leads, &changes);
      }
    }
    return changes;
  }

  void EvenLeaders(const PlacedKeyspace& keyspace, size_t chains_max, std::vector<uint64_t>* leads,
                   std::vector<ReplicaMove>* changes) {
    std::vector<uint32_t> numbers;
    std::vector<std::vector<NodeIndex>> candidates;
    for (uint32_t partition = 0; partition < keyspace.partitions.size(); ++partition) {
      const PartitionOwners& owners = keyspace.partitions[partition];
      const auto leader = LeaderOf(owners);
      if (!leader) {
        continue;
      }
      --(*leads)[*leader];
      numbers.push_back(partition);
      std::vector<NodeIndex>& among = candidates.emplace_back(1, *leader);
      for (size_t i = 1; i < owners.size() && !keyspace.fixed.contains(partition); ++i) {
        among.push_back(IndexOf(owners[i]));
      }
    }
    const std::vector<LoadBounds> own = counter_.Of({&keyspace}).bounds;
    LeaderBalance(own, leader_bounds_, *leads, &candidates).Rebalance(chains_max);
    for (size_t i = 0; i < numbers.size(); ++i) {
      const ReplicaMove change{.keyspace_id = keyspace.keyspace_id,
                               .partition = numbers[i],
                               .from = keyspace.partitions[numbers[i]].front(),
                               .to = nodes_.IdOf(candidates[i].front())};
      ++(*leads)[candidates[i].front()];
      if (change.to != change.from) {
        changes->push_back(change);
      }
    }
  }

  const std::vector<FleetNode> fleet_;  // by NodeIndex
  std::vector<PlacedKeyspace> keyspaces_;
  const NodeList nodes_{PlacementNodesOf(fleet_)};
  const ZoneTree tree_{nodes_.nodes()};
  ZoneUse use_{tree_};  // empty outside CanMove
  LoadCounter counter_{nodes_};
  NodeLoads loads_{counter_.Of(SortedById(keyspaces_))};  // with the moves planned so far
  NodeLoads loads_now_ = loads_;                          // without them, while first_kind_ holds
  bool first_kind_ = true;
  std::vector<const PlacedKeyspace*> with_leaders_;
  std::vector<LoadBounds> leader_bounds_;
  std::vector<uint64_t> leads_ = std::vector<uint64_t>(nodes_.size());
  BalancePlan plan_;
};

}  // namespace

BalancePlan PlanBalance(std::vector<FleetNode> nodes, std::vector<PlacedKeyspace> keyspaces) {
  if (nodes.empty()) {
    return {};
  }
  std::ranges::sort(nodes, {}, [](const FleetNode& each) { return each.node.node_id; });
  std::ranges::sort(keyspaces, {}, PlanOrder);
  return BalancePlanner(std::move(nodes), std::move(keyspaces)).Plan();
}

}  // namespace quorate
