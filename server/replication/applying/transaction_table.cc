#include "server/replication/applying/transaction_table.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <memory>

#include "common/routing_key.h"
#include "server/replication/applying/command_keys.h"

namespace quorate {

using internal::v1::BatchStep;
using internal::v1::TransactionRecord;

void TransactionTable::Add(uint64_t index, TransactionRecord record) {
  const auto& kept = records_[index] = std::make_shared<const TransactionRecord>(std::move(record));
  for (const BatchStep& step : kept->batch().steps()) {
    const std::string_view key = KeyOfStep(step);
    locks_.emplace(key, Holder{.index = index, .exclusive = WritesKey(step)});
    intents_.at(std::countr_zero(FilterBit(key))) += WritesKey(step) ? 1 : 0;
  }
  bytes_ += kept->ByteSizeLong();
  changed_ = true;
}

void TransactionTable::Remove(uint64_t index) {
  const auto removed = records_.extract(index);
  for (const BatchStep& step : removed.mapped()->batch().steps()) {
    const std::string_view key = KeyOfStep(step);
    const auto [begin, end] = locks_.equal_range(key);
    locks_.erase(
        std::find_if(begin, end, [index](const auto& lock) { return lock.second.index == index; }));
    intents_.at(std::countr_zero(FilterBit(key))) -= WritesKey(step) ? 1 : 0;
  }
  bytes_ -= removed.mapped()->ByteSizeLong();
  changed_ = true;
}

TransactionRecords::const_iterator TransactionTable::Find(const internal::v1::AttemptId& id) const {
  return std::ranges::find_if(records_, [&id](const auto& each) {
    const internal::v1::AttemptId& other = each.second->transaction().attempt();
    return other.number() == id.number() && other.term() == id.term() &&
           other.primary_group() == id.primary_group();
  });
}

std::optional<KeyLock> TransactionTable::LockOn(std::string_view key, Locks which) const {
  std::optional<KeyLock> oldest;
  for (auto [lock, end] = locks_.equal_range(key); lock != end; ++lock) {
    const Holder& holder = lock->second;
    const uint64_t began_us = records_.at(holder.index)->transaction().began_us();
    if ((holder.exclusive || which == Locks::kAll) && (!oldest || began_us < oldest->began_us)) {
      oldest = {.key = std::string(key), .index = holder.index, .began_us = began_us};
    }
  }
  return oldest;
}

std::optional<KeyLock> TransactionTable::FirstLockIn(
    const PageQuery& query, absl::FunctionRef<bool(std::string_view key)> counts) const {
  if (!query.end.empty() && query.end <= query.begin) {
    return std::nullopt;
  }
  const auto first_of = [&](auto begin, auto end) {
    const auto found = std::find_if(begin, end, [counts](const auto& lock) {
      return lock.second.exclusive || counts(lock.first);
    });
    return found == end ? std::nullopt : LockOn(found->first, Locks::kAll);
  };
  const auto begin = locks_.lower_bound(query.begin);
  const auto end = query.end.empty() ? locks_.end() : locks_.lower_bound(query.end);
  return query.order.reverse ? first_of(std::reverse_iterator(end), std::reverse_iterator(begin))
                             : first_of(begin, end);
}

uint64_t TransactionTable::FilterBit(std::string_view key) {
  return uint64_t{1} << (RoutingHash(key) % 64);
}

uint64_t TransactionTable::IntentFilter() const {
  uint64_t filter = 0;
  for (size_t bit = 0; bit < intents_.size(); ++bit) {
    filter |= intents_.at(bit) == 0 ? 0 : uint64_t{1} << bit;
  }
  return filter;
}

}  // namespace quorate
