#include "server/placement/replica_placer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "raft/check.h"

namespace quorate {

NodeIndex BestPlace(const ZoneUse& use, const std::vector<bool>& takes, const NodeLoads* loads,
                    NodeIndex preferred) {
  const auto nodes = static_cast<NodeIndex>(takes.size());
  NodeIndex best = nodes;
  const auto consider = [&](NodeIndex node) {
    if (!takes[node] || use.Has(node)) {
      return;
    }
    const auto order = best == nodes ? std::strong_ordering::less : use.Compare(node, best);
    if (order < 0 || (order == 0 && loads != nullptr && loads->Prefers(node, best))) {
      best = node;
    }
  };
  for (NodeIndex node = preferred; node < nodes; ++node) {
    consider(node);
  }
  for (NodeIndex node = 0; node < std::min(preferred, nodes); ++node) {
    consider(node);
  }
  return best;
}

void ReplicaPlacer::Complete(std::vector<NodeIndex> staying, size_t count,
                             const EligibleNodes& eligible, const Preference& preference) {
  const auto partition = static_cast<uint32_t>(partitions_.size());
  CompletedPartition& at = partitions_.emplace_back();
  at.staying = staying.size();
  at.eligible = &eligible;
  at.owners = std::move(staying);
  for (const NodeIndex node : at.owners) {
    use_.Add(node);
  }
  for (; count > 0; --count) {
    const NodeIndex preferred = preference();
    NodeIndex node = BestPlace(use_, eligible.with_space, &loads_, preferred);
    if (const bool none = node == takes_.size(); none || eligible.zones_first) {
      const NodeIndex other = BestPlace(use_, eligible.with_last_resorts, &loads_, preferred);
      node = none || use_.Compare(other, node) < 0 ? other : node;
    }
    if (node == takes_.size()) {
      break;
    }
    use_.Add(node);
    loads_.Add(node);
    at.owners.push_back(node);
    placed_on_[node].push_back(partition);
  }
  for (const NodeIndex node : at.owners) {
    use_.Remove(node);
  }
}

// An exchange must leave the spread equally good. It is already optimal, so it cannot improve.
bool ReplicaPlacer::IsAllowed(const Exchange& exchange) const {
  const CompletedPartition& at = partitions_[exchange.partition];
  const std::vector<NodeIndex>& owners = at.owners;
  const auto placed = owners.begin() + static_cast<ptrdiff_t>(at.staying);
  const std::vector<bool>& as_good = at.eligible->with_space[exchange.from]
                                         ? at.eligible->with_space
                                         : at.eligible->with_last_resorts;
  if (!as_good[exchange.to] || std::ranges::contains(owners, exchange.to) ||
      std::find(placed, owners.end(), exchange.from) == owners.end()) {
    return false;
  }
  for (size_t step = 1; step < tree_.height(); ++step) {
    const ZoneTree::VertexIndex left = tree_.Above(exchange.from, step);
    const ZoneTree::VertexIndex entered = tree_.Above(exchange.to, step);
    if (left == entered) {
      return true;
    }
    int others_there = -1;  // `from` itself is no other
    for (const NodeIndex owner : owners) {
      others_there += int{tree_.Above(owner, step) == left};
      others_there -= int{tree_.Above(owner, step) == entered};
    }
    if (others_there != 0) {
      return false;
    }
  }
  return true;
}

void ReplicaPlacer::Apply(const Exchange& exchange) {
  CompletedPartition& at = partitions_[exchange.partition];
  std::replace(at.owners.begin() + static_cast<ptrdiff_t>(at.staying), at.owners.end(),
               exchange.from, exchange.to);
  std::vector<uint32_t>& left = placed_on_[exchange.from];
  const auto place = std::find(left.begin(), left.end(), exchange.partition);
  QUORATE_CHECK(place != left.end()) << exchange.partition;
  *place = left.back();
  left.pop_back();
  placed_on_[exchange.to].push_back(exchange.partition);
  loads_.Remove(exchange.from);
  loads_.Add(exchange.to);
}

std::vector<ReplicaPlacer::Exchange> ReplicaPlacer::FindChain(
    const std::vector<NodeIndex>& starts, const std::function<bool(NodeIndex)>& is_goal) {
  std::vector<std::optional<Exchange>> reached_by(takes_.size());
  std::vector<NodeIndex> unseen;
  for (NodeIndex node = 0; node < takes_.size(); ++node) {
    if (takes_[node] && !std::ranges::contains(starts, node)) {
      unseen.push_back(node);
    }
  }
  std::vector<NodeIndex> queue = starts;
  for (size_t next = 0; next < queue.size() && !unseen.empty(); ++next) {
    const NodeIndex from = queue[next];
    for (const uint32_t partition : placed_on_[from]) {
      if (work_left_ <= unseen.size()) {
        return {};
      }
      work_left_ -= unseen.size();
      std::vector<NodeIndex> left;
      for (const NodeIndex to : unseen) {
        const Exchange exchange{.partition = partition, .from = from, .to = to};
        if (!IsAllowed(exchange)) {
          left.push_back(to);
          continue;
        }
        reached_by[to] = exchange;
        queue.push_back(to);
        if (!is_goal(to)) {
          continue;
        }
        std::vector<Exchange> chain;
        for (NodeIndex at = to; reached_by[at].has_value(); at = chain.back().from) {
          chain.push_back(*reached_by[at]);
        }
        return chain;
      }
      unseen = std::move(left);
    }
  }
  return {};
}

bool ReplicaPlacer::ApplyChain(const std::vector<Exchange>& chain) {
  for (size_t i = 0; i < chain.size(); ++i) {
    if (IsAllowed(chain[i])) {
      Apply(chain[i]);
      continue;
    }
    // A chain that touches a partition twice may be valid step by step but not as a whole.
    for (; i > 0; --i) {
      const Exchange& done = chain[i - 1];
      Apply({.partition = done.partition, .from = done.to, .to = done.from});
    }
    return false;
  }
  return !chain.empty();
}

// Takes a replica from a node that is better off without it.
bool ReplicaPlacer::Relieve(NodeIndex node) {
  return !placed_on_[node].empty() && loads_.OfOneLess(node) < NodeLoads::Strain{} &&
         ApplyChain(FindChain({node}, [&](NodeIndex goal) { return loads_.Helps(node, goal); }));
}

// Moves a replica to a node that is below its bounds.
bool ReplicaPlacer::Supply(NodeIndex node) {
  if (!takes_[node] || loads_.OfOneMore(node) >= NodeLoads::Strain{}) {
    return false;
  }
  std::vector<NodeIndex> givers;
  for (NodeIndex giver = 0; giver < takes_.size(); ++giver) {
    if (!placed_on_[giver].empty() && giver != node && loads_.Helps(giver, node)) {
      givers.push_back(giver);
    }
  }
  for (const NodeIndex giver : givers) {
    for (const uint32_t partition : placed_on_[giver]) {
      const Exchange exchange{.partition = partition, .from = giver, .to = node};
      if (IsAllowed(exchange)) {
        Apply(exchange);
        return true;
      }
    }
  }
  return ApplyChain(FindChain(givers, [node](NodeIndex goal) { return goal == node; }));
}

void ReplicaPlacer::Balance() {
  // Each success lowers the strain, which is a whole number and not negative.
  for (bool improved = true; improved;) {
    improved = false;
    for (NodeIndex node = 0; node < takes_.size(); ++node) {
      while (Relieve(node) || Supply(node)) {
        improved = true;
      }
    }
  }
}

}  // namespace quorate
