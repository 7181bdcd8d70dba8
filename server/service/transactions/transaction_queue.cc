#include "server/service/transactions/transaction_queue.h"

#include <algorithm>

#include "common/routing_key.h"
#include "server/replication/applying/command_keys.h"

namespace quorate {

void TransactionQueue::Member::Wake() {
  if (on_turn) {
    std::exchange(on_turn, nullptr)();
  }
}

std::map<uint64_t, bool> TransactionQueue::KeysOf(const TransactionPlan& plan) {
  std::map<uint64_t, bool> keys;
  for (size_t i = 1; i < plan.parts.size(); ++i) {
    for (const internal::v1::BatchStep& step : plan.parts[i].batch.steps()) {
      keys[RoutingHash(KeyOfStep(step)) + plan.parts[i].group.value()] |= WritesKey(step);
    }
  }
  return keys;
}

bool TransactionQueue::MustWait(const Member& member) const {
  return std::ranges::any_of(member.keys, [&](const auto& key) {
    const auto line = lines_.find(key.first);
    return line != lines_.end() &&
           std::any_of(
               line->second.begin(), line->second.lower_bound(member.rank),
               [&](const auto& older) { return key.second || older.second->keys.at(key.first); });
  });
}

void TransactionQueue::Join(Member* member) {
  member->has_joined = true;
  for (const auto& [key, writes] : member->keys) {
    lines_[key].emplace(member->rank, member);
  }
}

void TransactionQueue::Leave(Member* member) {
  if (!std::exchange(member->has_joined, false)) {
    return;
  }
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
}

}  // namespace quorate
