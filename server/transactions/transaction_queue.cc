#include "server/transactions/transaction_queue.h"

#include <algorithm>

#include "common/routing_key.h"
#include "server/replication/applying/command_keys.h"

namespace quorate {

void TransactionQueue::Member::Wake() {
  if (on_turn) {
    std::exchange(on_turn, nullptr)();
  }
}

bool TransactionQueue::IsBehind(Rank rank, uint64_t key, bool writes) const {
  const auto line = lines_.find(key);
  return line != lines_.end() &&
         std::any_of(line->second.begin(), line->second.lower_bound(rank),
                     [&](const auto& older) { return writes || older.second->keys.at(key); });
}

void TransactionQueue::Join(Member* member, const TransactionPlan::Part& part,
                            bool has_conflicted) {
  for (const internal::v1::BatchStep& step : part.batch.steps()) {
    const uint64_t key = RoutingHash(KeyOfStep(step)) + part.group.value();
    if (has_conflicted || IsBehind(member->rank, key, WritesKey(step))) {
      member->keys[key] |= WritesKey(step);
      lines_[key].emplace(member->rank, member);
    }
  }
}

bool TransactionQueue::MustWait(const Member& member) const {
  return std::ranges::any_of(
      member.keys, [&](const auto& key) { return IsBehind(member.rank, key.first, key.second); });
}

void TransactionQueue::Leave(Member* member) {
  for (const auto& [key, writes] : member->keys) {
    std::map<Rank, Member*>& line = lines_.at(key);
    line.erase(member->rank);
    for (const auto& [rank, next] : line) {
      if (next->on_turn && !MustWait(*next)) {
        next->Wake();
      }
      if (next->keys.at(key)) {
        break;  // the rest wait for this one
      }
    }
    if (line.empty()) {
      lines_.erase(key);
    }
  }
  member->keys.clear();
}

}  // namespace quorate
