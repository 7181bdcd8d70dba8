#include "server/replication/raft_groups/recent_values.h"

#include <functional>
#include <utility>

#include "server/replication/applying/rewrites.h"

namespace quorate {
namespace {

constexpr Duration kKeptFor = std::chrono::seconds(1);

size_t HashOfRecentKey(std::string_view key) { return std::hash<std::string_view>()(key); }

}  // namespace

void RecentValues::Add(const internal::v1::Command& command, raft::LogIndex index) {
  Add(command.put().key(), command.put().value(), index);
  Add(command.sibling_write().key(), command.sibling_write().value(), index);
  Add(command.batch(), index);
}

void RecentValues::Add(const internal::v1::BatchCommand& batch, raft::LogIndex index) {
  for (const internal::v1::BatchStep& step : batch.steps()) {
    Add(step.put().key(), step.put().value(), index);
  }
}

void RecentValues::Add(std::string_view key, std::string_view value, raft::LogIndex index) {
  if (value.size() > kSmallRewriteBytes) {
    values_[{HashOfRecentKey(key), value.size(), index.value()}] = false;
  }
}

size_t RecentValues::SizeOf(std::string_view key) const {
  const size_t hash = HashOfRecentKey(key);
  auto found = values_.upper_bound({hash, SIZE_MAX, 0});
  if (found == values_.begin()) {
    return 0;
  }
  const auto& [found_hash, bytes, index] = (--found)->first;
  return found_hash == hash ? bytes : 0;
}

size_t RecentValues::RewrittenBy(const internal::v1::Command& command) const {
  return SumOfValues(KeysRewrittenBy(command),
                     [this](std::string_view key) { return SizeOf(key); });
}

void RecentValues::Lead(raft::Term term, const GroupLog& log, raft::LogIndex applied) {
  if (std::exchange(term_, term) != term) {
    const raft::LogIndex last = log.LastIndex();
    const raft::LogIndex next(applied.value() + 1);
    const bool inherits = next <= last && log.TermAt(next).value_or(raft::Term()) != term;
    inherited_until_ = inherits ? last : applied;
  }
}

void RecentValues::Update(raft::LogIndex applied, MonotonicTime now) {
  if (inherited_until_ && applied >= *inherited_until_) {
    inherited_until_.reset();
    for (const auto& [index, record] : context_->transactions.Of(group_)) {
      Add(record->batch(), raft::LogIndex(index));
    }
  }
  if (now - forgot_at_ < kKeptFor) {
    return;
  }
  forgot_at_ = now;
  absl::erase_if(values_, [](const auto& each) { return each.second; });
  const TransactionRecords prepared =
      values_.empty() ? TransactionRecords() : context_->transactions.Of(group_);
  for (auto& [value, stored] : values_) {
    const uint64_t index = std::get<2>(value);
    stored = index <= applied.value() && !prepared.contains(index);
  }
}

}  // namespace quorate
