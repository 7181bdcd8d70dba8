#include "server/placement/spread_check.h"

#include <algorithm>
#include <utility>

#include "server/placement/replica_placer.h"

namespace quorate {

namespace {

std::vector<PlacementNode> Only(const std::vector<PlacementNode>& nodes,
                                const std::vector<bool>& takes) {
  std::vector<PlacementNode> taking;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (takes[i]) {
      taking.push_back(nodes[i]);
    }
  }
  return taking;
}

}  // namespace

SpreadCheck::SpreadCheck(const std::vector<PlacementNode>& nodes, const ZoneTree& tree,
                         const std::vector<bool>& takes, EligibleNodesBySize* eligible)
    : tree_(tree),
      takes_(takes),
      eligible_(*eligible),
      taking_tree_(Only(nodes, takes)),
      use_(tree) {
  NodeIndex taking = 0;
  for (const bool taken : takes) {
    place_among_taking_.push_back(taking);
    taking += NodeIndex{taken};
  }
}

bool SpreadCheck::IsBest(const std::vector<NodeIndex>& owners, const ZoneTree& tree,
                         BestSpreads* best) {
  PartialSpread& part = best->try_emplace(owners.size(), tree, owners.size()).first->second.part;
  part.Clear();
  return std::all_of(owners.begin(), owners.end(), [&part](NodeIndex node) {
    const bool fits = part.CanAdd(node);
    if (fits) {
      part.Add(node);
    }
    return fits;
  });
}

bool SpreadCheck::CanBeBetter(const std::vector<NodeIndex>& owners, int64_t replica_bytes) {
  if (tree_.height() == 1 || IsBest(owners, tree_, &best_)) {
    return false;
  }
  if (std::all_of(owners.begin(), owners.end(), [this](auto node) { return takes_[node]; })) {
    std::vector<NodeIndex> places;
    for (const NodeIndex node : owners) {
      places.push_back(place_among_taking_[node]);
    }
    if (IsBest(places, taking_tree_, &best_of_taking_)) {
      return false;
    }
  }
  const std::vector<bool>& with_space = eligible_.Of(replica_bytes).with_space;
  std::vector<uint32_t> zones;
  for (const NodeIndex node : owners) {
    zones.push_back(4 * tree_.Above(node, 1) + 2 * uint32_t{takes_[node]} +
                    uint32_t{with_space[node]});
  }
  std::sort(zones.begin(), zones.end());
  zones.push_back(eligible_.ClassOf(replica_bytes));
  if (const auto known = can_be_better_.find(zones); known != can_be_better_.end()) {
    return known->second;
  }
  const bool can = ToExchange(owners, replica_bytes, nullptr).has_value();
  can_be_better_.emplace(std::move(zones), can);
  return can;
}

std::optional<NodeIndex> SpreadCheck::ToExchange(const std::vector<NodeIndex>& owners,
                                                 int64_t replica_bytes, const NodeLoads* loads) {
  const std::vector<bool>& with_space = eligible_.Of(replica_bytes).with_space;
  std::optional<NodeIndex> best;
  std::vector<int32_t> best_change;
  for (const NodeIndex node : owners) {
    use_.Add(node);
  }
  for (const NodeIndex from : owners) {
    if (!takes_[from]) {
      continue;
    }
    use_.Remove(from);
    const NodeIndex place = BestPlace(use_, with_space, nullptr, 0);
    const NodeIndex to = place == with_space.size() ? from : place;
    std::vector<int32_t> change = use_.Difference(from, to);
    const bool betters = use_.Compare(to, from) < 0;
    use_.Add(from);
    if (betters && (!best.has_value() || change < best_change ||
                    (change == best_change && loads != nullptr && loads->Prefers(*best, from)))) {
      best = from;
      best_change = std::move(change);
    }
  }
  for (const NodeIndex node : owners) {
    use_.Remove(node);
  }
  return best;
}

}  // namespace quorate
