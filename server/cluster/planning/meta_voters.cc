#include "server/cluster/planning/meta_voters.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace quorate {
namespace {

using Nodes = std::vector<PlacementNode>;

// The first `levels` parts of a zone's path; all of it where it has fewer.
std::string Prefix(const std::string& zone, size_t levels) {
  size_t end = 0;
  for (size_t level = 0; level < levels && end != std::string::npos; ++level) {
    end = zone.find('/', level == 0 ? 0 : end + 1);
  }
  return zone.substr(0, end);
}

// Sum of the squares of how many nodes each zone has, by level, the widest first: smaller is more
// even. `levels` is the same in all vectors that are compared.
std::vector<size_t> Unevenness(const Nodes& nodes, size_t levels) {
  std::vector<size_t> sums;
  for (size_t level = 1; level <= levels; ++level) {
    std::map<std::string, size_t> counts;
    for (const PlacementNode& node : nodes) {
      ++counts[Prefix(node.zone, level)];
    }
    size_t sum = 0;
    for (const auto& [zone, count] : counts) {
      sum += count * count;
    }
    sums.push_back(sum);
  }
  return sums;
}

Nodes Without(Nodes nodes, size_t index) {
  nodes.erase(nodes.begin() + static_cast<std::ptrdiff_t>(index));
  return nodes;
}

Nodes With(Nodes nodes, const PlacementNode& node) {
  nodes.push_back(node);
  return nodes;
}

size_t LevelsOf(const Nodes& nodes) {
  size_t levels = 1;
  for (const PlacementNode& node : nodes) {
    levels = std::max(levels,
                      static_cast<size_t>(1 + std::count(node.zone.begin(), node.zone.end(), '/')));
  }
  return levels;
}

Nodes SortedById(Nodes nodes) {
  std::sort(nodes.begin(), nodes.end(),
            [](const PlacementNode& a, const PlacementNode& b) { return a.node_id < b.node_id; });
  return nodes;
}

// Builds one change.
class Choice {
 public:
  explicit Choice(const MetaNodes& nodes)
      : silent_(nodes.silent),
        full_(nodes.full),
        voters_(SortedById(nodes.voters)),
        leaving_(SortedById(nodes.leaving)),
        candidates_(SortedById(nodes.candidates)),
        levels_(std::max(LevelsOf(voters_), LevelsOf(candidates_))) {}

  // Adds the best candidate as a voter.
  void AddVoter() {
    const auto order = [this](const PlacementNode& node) {
      return std::pair(full_.contains(node.node_id), Unevenness(With(voters_, node), levels_));
    };
    size_t best = 0;
    for (size_t i = 1; i < candidates_.size(); ++i) {
      if (order(candidates_[i]) < order(candidates_[best])) {
        best = i;
      }
    }
    change_.comes.push_back(candidates_[best].node_id);
    voters_.push_back(candidates_[best]);
    candidates_ = Without(std::move(candidates_), best);
  }

  // Removes a voter from a drained node, preferring unreachable ones.
  void RemoveLeaving() { Leave(&leaving_, BestToLeave(leaving_)); }

  // Removes unresponsive voters first, then those that are leaving anyway.
  void Shrink() {
    const auto is_silent = [this](const PlacementNode& node) {
      return silent_.contains(node.node_id);
    };
    const bool voter_leaves =
        leaving_.empty() || (std::none_of(leaving_.begin(), leaving_.end(), is_silent) &&
                             std::any_of(voters_.begin(), voters_.end(), is_silent));
    Nodes* const from = voter_leaves ? &voters_ : &leaving_;
    Leave(from, BestToLeave(*from));
  }

  // Swaps a voter for a candidate if that improves the zone spread, so swaps cannot cycle.
  void Exchange() {
    std::vector<size_t> best = Unevenness(voters_, levels_);
    for (size_t i = voters_.size(); i-- > 0;) {
      for (const PlacementNode& candidate : candidates_) {
        std::vector<size_t> other = Unevenness(With(Without(voters_, i), candidate), levels_);
        if (other < best && !full_.contains(candidate.node_id)) {
          best = std::move(other);
          change_ = {.comes = {candidate.node_id}, .leaves = {voters_[i].node_id}};
        }
      }
    }
  }

  [[nodiscard]] MetaChange Take() { return std::move(change_); }

 private:
  // Chooses an unresponsive voter first, then the one whose removal keeps the best spread.
  [[nodiscard]] size_t BestToLeave(const Nodes& from) const {
    const auto order = [&](size_t i) {
      return std::pair(!silent_.contains(from[i].node_id), Unevenness(Without(from, i), levels_));
    };
    size_t best = from.size() - 1;
    for (size_t i = from.size() - 1; i-- > 0;) {
      if (order(i) < order(best)) {
        best = i;
      }
    }
    return best;
  }
  void Leave(Nodes* from, size_t index) {
    change_.leaves.push_back((*from)[index].node_id);
    *from = Without(std::move(*from), index);
  }

  const std::set<NodeId>& silent_;
  const std::set<NodeId>& full_;
  Nodes voters_;
  Nodes leaving_;
  Nodes candidates_;
  const size_t levels_;  // of zones
  MetaChange change_;
};

}  // namespace

size_t MetaVotersWanted(size_t nodes) { return nodes >= 5 ? 5 : nodes >= 3 ? 3 : 1; }

MetaChange NextMetaChange(const MetaNodes& nodes, size_t wanted) {
  Choice choice(nodes);
  const size_t stay = nodes.voters.size();
  const size_t all = stay + nodes.leaving.size();
  if (stay < wanted && !nodes.leaving.empty() && !nodes.candidates.empty()) {
    choice.AddVoter();
    choice.RemoveLeaving();
  } else if (all > wanted) {
    for (size_t i = 0; i < std::min<size_t>(2, all - wanted); ++i) {
      choice.Shrink();
    }
  } else if (const size_t missing = all % 2 == 0 ? 1 : 2;
             all < wanted && nodes.candidates.size() >= missing) {
    for (size_t i = 0; i < missing; ++i) {
      choice.AddVoter();
    }
  } else {
    choice.Exchange();
  }
  return choice.Take();
}

}  // namespace quorate
