#include "server/replication/raft_groups/expiry_schedule.h"

namespace quorate {

void ExpirySchedule::Report(GroupId group, const std::optional<ExpiryRequest>& request) {
  if (const auto previous = requests_.find(group); previous != requests_.end()) {
    if (request == previous->second) {
      return;
    }
    if (previous->second.inflight) {
      inflight_rows_ -= previous->second.rows;
    } else {
      waiting_.erase(std::pair(previous->second.at, group));
    }
    requests_.erase(previous);
  }
  if (!request) {
    return;
  }
  requests_.emplace(group, *request);
  if (request->inflight) {
    inflight_rows_ += request->rows;
  } else {
    waiting_.emplace(request->at, group);
  }
}

std::optional<GroupId> ExpirySchedule::Next(MonotonicTime now) const {
  if (waiting_.empty()) {
    return std::nullopt;
  }
  const auto& [at, group] = *waiting_.begin();
  if (at > now || inflight_rows_ + requests_.at(group).rows > kInflightRowsMax) {
    return std::nullopt;
  }
  return group;
}

}  // namespace quorate
