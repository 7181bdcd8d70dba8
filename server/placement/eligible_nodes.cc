#include "server/placement/eligible_nodes.h"

#include <algorithm>
#include <utility>

namespace quorate {

EligibleNodesBySize::EligibleNodesBySize(std::vector<bool> takes,
                                         std::vector<NodeCapacity> capacities)
    : takes_(std::move(takes)), capacities_(std::move(capacities)) {
  for (const NodeCapacity& capacity : capacities_) {
    limits_.push_back(capacity.bytes);
    limits_.push_back(capacity.last_resort_bytes);
    limits_.push_back(capacity.in_need_bytes);
  }
  std::sort(limits_.begin(), limits_.end());
}

uint32_t EligibleNodesBySize::ClassOf(int64_t replica_bytes) const {
  return static_cast<uint32_t>(std::lower_bound(limits_.begin(), limits_.end(), replica_bytes) -
                               limits_.begin());
}

const EligibleNodes& EligibleNodesBySize::Of(int64_t replica_bytes, bool in_need) {
  const auto [at, is_new] = by_class_.try_emplace(std::pair(ClassOf(replica_bytes), in_need));
  for (size_t node = 0; is_new && node < capacities_.size(); ++node) {
    const DiskFit fit =
        takes_[node] ? capacities_[node].FitOf(replica_bytes, in_need) : DiskFit::kNone;
    at->second.with_space.push_back(fit == DiskFit::kHasSpace);
    at->second.with_last_resorts.push_back(fit != DiskFit::kNone);
  }
  return at->second;
}

}  // namespace quorate
