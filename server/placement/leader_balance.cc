#include "server/placement/leader_balance.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "raft/check.h"

namespace quorate {
namespace {

// Two quotients that are equal on paper must not be told apart.
constexpr double kRounding = 1e-9;

}  // namespace

LeaderBalance::LeaderBalance(const std::vector<LoadBounds>& own, const std::vector<LoadBounds>& all,
                             std::vector<uint64_t> leads,
                             std::vector<std::vector<NodeIndex>>* partitions)
    : own_(own), all_(all), leads_(std::move(leads)), partitions_(partitions), led_(all.size()) {}

bool LeaderBalance::Level::IsBelow(const Level& other) const {
  return own < other.own || (own == other.own && all + kRounding < other.all);
}

LeaderBalance::Level LeaderBalance::LevelOf(NodeIndex node, uint64_t more) const {
  const auto led = static_cast<int64_t>(led_[node].size() + more);
  const auto least = static_cast<int64_t>(std::floor(own_[node].leader_share + kRounding));
  const auto most = static_cast<int64_t>(std::ceil(own_[node].leader_share - kRounding));
  return {.own = std::max<int64_t>(led - most, 0) + std::min<int64_t>(led - least - 1, 0),
          .all = static_cast<double>(leads_[node] + more) /
                 std::max(all_[node].leader_share, kRounding)};
}

void LeaderBalance::Choose(size_t partition, NodeIndex leader) {
  std::vector<NodeIndex>& owners = (*partitions_)[partition];
  const auto place = std::find(owners.begin(), owners.end(), leader);
  QUORATE_CHECK(place != owners.end()) << leader;
  std::rotate(owners.begin(), place, place + 1);  // the others keep their order
  led_[leader].push_back(partition);
  ++leads_[leader];
}

void LeaderBalance::Balance() {
  for (size_t partition = 0; partition < partitions_->size(); ++partition) {
    const std::vector<NodeIndex>& owners = (*partitions_)[partition];
    Choose(partition, *std::min_element(owners.begin(), owners.end(), [this](auto a, auto b) {
             return LevelOf(a, 1).IsBelow(LevelOf(b, 1));
           }));
  }
  Improve(SIZE_MAX);
}

void LeaderBalance::Rebalance(size_t chains_max) {
  for (size_t partition = 0; partition < partitions_->size(); ++partition) {
    Choose(partition, (*partitions_)[partition].front());
  }
  for (NodeIndex node = 0; node < led_.size(); ++node) {
    const double share = all_[node].leader_share;
    if (LevelOf(node, 0).own > 0 || LevelOf(node, 1).own < 0 || leads_[node] < LeastFor(share) ||
        leads_[node] > MostFor(share)) {
      Improve(chains_max);
      return;
    }
  }
}

void LeaderBalance::Improve(size_t chains_max) {
  // Each transfer evens the levels out; the limit only guards against rounding.
  size_t chains_left = std::min(chains_max, partitions_->size() * 10 + 1000);
  for (bool improved = true; improved;) {
    improved = false;
    for (NodeIndex node = 0; node < led_.size(); ++node) {
      while (EvenLevel().IsBelow(LevelOf(node, 0)) && chains_left > 0) {
        const std::vector<Transfer> chain = FindChain(node);
        if (chain.empty()) {
          break;
        }
        Apply(chain);
        --chains_left;
        improved = true;
      }
    }
  }
}

LeaderBalance::Level LeaderBalance::EvenLevel() const {
  Level lowest = LevelOf(0, 1);
  for (NodeIndex node = 1; node < led_.size(); ++node) {
    if (const Level level = LevelOf(node, 1); level.IsBelow(lowest)) {
      lowest = level;
    }
  }
  return lowest;
}

std::vector<LeaderBalance::Transfer> LeaderBalance::FindChain(NodeIndex start) const {
  std::vector<std::optional<Transfer>> reached_by(led_.size());
  std::vector<NodeIndex> queue = {start};
  for (size_t next = 0; next < queue.size(); ++next) {
    const NodeIndex from = queue[next];
    for (const uint32_t partition : led_[from]) {
      for (const NodeIndex to : (*partitions_)[partition]) {
        if (to == start || to == from || reached_by[to].has_value()) {
          continue;
        }
        reached_by[to] = Transfer{.partition = partition, .from = from, .to = to};
        queue.push_back(to);
        if (!LevelOf(to, 1).IsBelow(LevelOf(start, 0))) {
          continue;
        }
        std::vector<Transfer> chain;
        for (NodeIndex at = to; at != start; at = chain.back().from) {
          chain.push_back(*reached_by[at]);
        }
        return chain;
      }
    }
  }
  return {};
}

void LeaderBalance::Apply(const std::vector<Transfer>& chain) {
  for (const Transfer& transfer : chain) {
    std::erase(led_[transfer.from], transfer.partition);
    --leads_[transfer.from];
    Choose(transfer.partition, transfer.to);
  }
}

}  // namespace quorate
