#ifndef SERVER_PLACEMENT_ZONE_USE_H_
#define SERVER_PLACEMENT_ZONE_USE_H_

#include <compare>
#include <cstdint>
#include <vector>

#include "server/placement/zone_tree.h"

namespace quorate {

// Counts one partition's replicas per zone while they are being chosen. Operations take constant
// time per level, and one object serves many partitions. The tree must outlive it; not thread-safe.
class ZoneUse {
 public:
  explicit ZoneUse(const ZoneTree& tree) : tree_(tree), used_(tree.vertices().size()) {}

  void Add(NodeIndex node) { Change(node, 1); }
  void Remove(NodeIndex node) { Change(node, -1); }
  [[nodiscard]] bool Has(NodeIndex node) const { return used_[tree_.leaf(node)] > 0; }

  // Returns less if another replica on `a` gives a more even spread than on `b`. Neither may have
  // one yet, or else both. A zone's k-th replica adds 2k-1 to the sum of squares, so it suffices to
  // compare the counts, from the top level down.
  [[nodiscard]] std::strong_ordering Compare(NodeIndex a, NodeIndex b) const {
    for (size_t step = tree_.height() - 1; step > 0; --step) {
      const auto order = used_[tree_.Above(a, step)] <=> used_[tree_.Above(b, step)];
      if (order != std::strong_ordering::equal) {
        return order;
      }
    }
    return std::strong_ordering::equal;
  }

  // Returns how many more replicas the zone of `to` has than that of `from`, per level, top first.
  [[nodiscard]] std::vector<int32_t> Difference(NodeIndex from, NodeIndex to) const {
    std::vector<int32_t> difference;
    for (size_t step = tree_.height() - 1; step > 0; --step) {
      difference.push_back(used_[tree_.Above(to, step)] - used_[tree_.Above(from, step)]);
    }
    return difference;
  }

 private:
  void Change(NodeIndex node, int32_t by) {
    for (size_t step = 0; step < tree_.height(); ++step) {
      used_[tree_.Above(node, step)] += by;
    }
  }

  const ZoneTree& tree_;
  std::vector<int32_t> used_;  // by vertex
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_ZONE_USE_H_
