#include "server/placement/eligible_nodes.h"

#include <algorithm>
#include <utility>

namespace quorate {

EligibleNodesBySize::EligibleNodesBySize(std::vector<bool> takes, std::vector<NodeCapacity> rooms)
    : takes_(std::move(takes)), rooms_(std::move(rooms)) {
  for (const NodeCapacity& room : rooms_) {
    limits_.push_back(room.bytes);
    limits_.push_back(room.last_resort_bytes);
    limits_.push_back(room.in_need_bytes);
  }
  std::sort(limits_.begin(), limits_.end());
}

uint32_t EligibleNodesBySize::ClassOf(int64_t replica_bytes) const {
  return static_cast<uint32_t>(std::lower_bound(limits_.begin(), limits_.end(), replica_bytes) -
                               limits_.begin());
}

const EligibleNodes& EligibleNodesBySize::Of(int64_t replica_bytes, bool in_need) {
  const auto [at, is_new] = by_class_.try_emplace(std::pair(ClassOf(replica_bytes), in_need));
  for (size_t node = 0; is_new && node < rooms_.size(); ++node) {
    const DiskFit fit = takes_[node] ? rooms_[node].FitOf(replica_bytes, in_need) : DiskFit::kNone;
    at->second.with_room.push_back(fit == DiskFit::kRoom);
    at->second.at_all.push_back(fit != DiskFit::kNone);
  }
  return at->second;
}

}  // namespace quorate
