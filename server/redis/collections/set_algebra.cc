#include "server/redis/collections/set_algebra.h"

#include <algorithm>
#include <deque>
#include <span>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/collection.h"
#include "server/redis/collections/held_memory.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

// The cost of comparing a member with those in memory, and of keeping it there.
constexpr size_t kStepsPerSetMember = 30;
constexpr size_t kBytesPerSetMember = 64;

// Tells whether a set has each of an ascending series of keys. If several fall into each leaf, it
// reads ahead, which is much cheaper than a lookup for each.
class SetProbe {
 public:
  SetProbe(const Environment& environment, Tree& tree, uint64_t questions)
      : tree_(tree), reads_ahead_(tree.size() / kSizeRatioMax < questions), memory_(environment) {}

  bool Has(std::string_view key) {
    if (!reads_ahead_) {
      return tree_.Find(key).has_value();
    }
    if (window_.empty() ? !has_read_ : key > window_.back()) {
      ReadFrom(key);
    }
    return std::binary_search(window_.begin(), window_.end(), key);
  }

 private:
  static constexpr uint64_t kSizeRatioMax = 16;
  static constexpr size_t kWindowBytes = size_t{32} << 10;

  void ReadFrom(std::string_view first) {
    has_read_ = true;
    window_.clear();
    memory_.Release(std::exchange(window_bytes_, 0));
    tree_.Visit({.begin = tree_.RankOf(first)}, [&](std::string_view key, std::string_view) {
      window_.emplace_back(key);
      window_bytes_ += kBytesPerSetMember + key.size();
      return window_bytes_ < kWindowBytes;
    });
    memory_.Hold(window_bytes_);
  }

  Tree& tree_;
  bool reads_ahead_;
  HeldMemory memory_;
  bool has_read_ = false;
  std::vector<std::string> window_;  // consecutive keys; empty beyond the last
  size_t window_bytes_ = 0;
};

// Visits the members of the first set that are in all the others, or else in none of them.
void FilterFirstSet(const Environment& environment, std::span<Tree*> sets, bool in_all,
                    Tree::Visitor visit) {
  std::deque<SetProbe> others;
  for (Tree* set : sets.subspan(1)) {
    others.emplace_back(environment, *set, sets[0]->size());
  }
  sets[0]->Visit({}, [&](std::string_view key, std::string_view value) {
    const bool passes = std::ranges::all_of(others, [&](SetProbe& other) {
      return SpendSteps(environment, kStepsPerSetMember) && other.Has(key) == in_all;
    });
    return !passes || visit(key, value);
  });
}

void UniteSets(const Environment& environment, std::span<Tree*> sets, Tree::Visitor visit) {
  HeldMemory memory(environment);
  std::unordered_set<std::string> seen;
  bool goes_on = true;
  for (size_t i = 0; i < sets.size() && goes_on; ++i) {
    sets[i]->Visit({}, [&](std::string_view key, std::string_view value) {
      if (SpendSteps(environment, kStepsPerSetMember) && seen.emplace(key).second) {
        goes_on = memory.Hold(kBytesPerSetMember + key.size()) && visit(key, value);
      }
      return goes_on;
    });
  }
}

}  // namespace

absl::Status VisitCombinedSets(const Call& call, Arguments keys, SetCombination combination,
                               Tree::Visitor visit) {
  std::deque<Collection> opened;
  std::vector<Tree*> sets;
  for (const std::string_view name : keys) {
    const UserKey key(call.environment, call.database, name);
    ASSIGN_OR_RETURN(Collection set, Collection::Open(key, kSetType, Lookup::kRead));
    sets.push_back(&opened.emplace_back(std::move(set)).elements());
  }
  if (combination == SetCombination::kUnion) {
    UniteSets(call.environment, sets, visit);
  } else if (combination == SetCombination::kDifference) {
    FilterFirstSet(call.environment, sets, /*in_all=*/false, visit);
  } else {
    std::swap(sets[0], *std::ranges::min_element(sets, {}, &Tree::size));
    FilterFirstSet(call.environment, sets, /*in_all=*/true, visit);
  }
  return absl::OkStatus();
}

}  // namespace quorate::redis
