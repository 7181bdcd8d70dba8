#include "server/quorum/conflict_log.h"

#include <algorithm>

namespace quorate {

ConflictLog::ConflictLog(const Clock* clock, MetricsRegistry* metrics, size_t entries_max,
                         size_t bytes_max)
    : clock_(clock),
      entries_max_(entries_max),
      bytes_max_(bytes_max),
      certain_(metrics->GetCounter(
          {.name = "quorate_conflicts_total",
           .help = "Writes that lost to a concurrent write on a replica here."})),
      possible_(metrics->GetCounter(
          {.name = "quorate_possible_conflicts_total",
           .help = "Writes of one key within the bound of clock skew, without a context."})) {}

void ConflictLog::Add(uint64_t group, const internal::v1::LostWrite& lost) {
  const MutexLock lock(&mutex_);
  if (Find(group, lost.key(), lost.version()) != entries_.end()) {
    return;
  }
  certain_.Add();
  entries_.push_back({.group = group, .lost = lost, .when = clock_->Now()});
  bytes_ += SizeOf(lost);
  while (entries_.size() > entries_max_ || (bytes_ > bytes_max_ && entries_.size() > 1)) {
    bytes_ -= SizeOf(entries_.front().lost);
    entries_.pop_front();
    ++dropped_;
  }
}

void ConflictLog::Remove(uint64_t group, const std::string& key, const std::string& version) {
  const MutexLock lock(&mutex_);
  const auto found = Find(group, key, version);
  if (found != entries_.end()) {
    bytes_ -= SizeOf(found->lost);
    entries_.erase(found);
  }
}

ConflictLog::Entries::iterator ConflictLog::Find(uint64_t group, const std::string& key,
                                                 const std::string& version) {
  const auto last = static_cast<std::ptrdiff_t>(std::min(entries_.size(), kSearchedMax));
  return std::find_if(entries_.end() - last, entries_.end(), [&](const Entry& entry) {
    return entry.group == group && entry.lost.version() == version && entry.lost.key() == key;
  });
}

std::vector<ConflictLog::Entry> ConflictLog::List() const {
  const MutexLock lock(&mutex_);
  return {entries_.begin(), entries_.end()};
}

uint64_t ConflictLog::dropped() const {
  const MutexLock lock(&mutex_);
  return dropped_;
}

}  // namespace quorate
