#include "server/replication/raft_groups/recent_values.h"

#include <cstdint>
#include <functional>

namespace quorate {
namespace {

constexpr Duration kKeptFor = std::chrono::seconds(1);

size_t HashOf(std::string_view key) { return std::hash<std::string_view>()(key); }

}  // namespace

void RecentValues::Add(const internal::v1::Command& command, raft::LogIndex index,
                       MonotonicTime now) {
  const Proposal proposal{.index = index, .at = now};
  Add(command.put().key(), command.put().value(), proposal);
  Add(command.sibling_write().key(), command.sibling_write().value(), proposal);
  Add(command.batch(), index, now);
}

void RecentValues::Add(const internal::v1::BatchCommand& batch, raft::LogIndex index,
                       MonotonicTime now) {
  for (const internal::v1::BatchStep& step : batch.steps()) {
    Add(step.put().key(), step.put().value(), {.index = index, .at = now});
  }
}

void RecentValues::Add(std::string_view key, std::string_view value, Proposal proposal) {
  if (value.size() > kSmallBytes) {
    values_[{HashOf(key), value.size()}] = proposal;
  }
}

size_t RecentValues::SizeOf(std::string_view key) const {
  const size_t hash = HashOf(key);
  auto found = values_.upper_bound({hash, SIZE_MAX});
  if (found == values_.begin()) {
    return 0;
  }
  --found;
  return found->first.first == hash ? found->first.second : 0;
}

void RecentValues::Forget(absl::FunctionRef<bool(raft::LogIndex)> is_stored, MonotonicTime now) {
  if (now - forgot_at_ < kKeptFor) {
    return;
  }
  forgot_at_ = now;
  absl::erase_if(values_, [&](const auto& each) {
    return now - each.second.at >= kKeptFor && is_stored(each.second.index);
  });
}

}  // namespace quorate
