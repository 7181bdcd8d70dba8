#include "server/replication/raft_groups/expiry_schedule.h"

namespace quorate {

void ExpirySchedule::Tell(GroupId group, const std::optional<ExpiryRequest>& wish) {
  if (const auto told = wishes_.find(group); told != wishes_.end()) {
    if (wish == told->second) {
      return;
    }
    if (told->second.under_way) {
      rows_under_way_ -= told->second.rows;
    } else {
      waiting_.erase(std::pair(told->second.at, group));
    }
    wishes_.erase(told);
  }
  if (!wish) {
    return;
  }
  wishes_.emplace(group, *wish);
  if (wish->under_way) {
    rows_under_way_ += wish->rows;
  } else {
    waiting_.emplace(wish->at, group);
  }
}

std::optional<GroupId> ExpirySchedule::Next(MonotonicTime now) const {
  if (waiting_.empty()) {
    return std::nullopt;
  }
  const auto& [at, group] = *waiting_.begin();
  if (at > now || rows_under_way_ + wishes_.at(group).rows > kRowsUnderWayMax) {
    return std::nullopt;
  }
  return group;
}

}  // namespace quorate
