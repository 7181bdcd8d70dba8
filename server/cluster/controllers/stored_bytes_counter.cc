#include "server/cluster/controllers/stored_bytes_counter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/storage/data_store.h"

namespace quorate {
namespace {

constexpr uint64_t kCountedEntriesMax = 4096;
constexpr size_t kCountedPageBytes = size_t{1} << 20;
constexpr Duration kCountedPageTime = std::chrono::milliseconds(20);
constexpr int kPausePerWork = 9;

}  // namespace

void StoredBytesCounter::Count(const std::vector<Replica>& replicas) {
  {
    const MutexLock lock(&mutex_);
    std::map<ReplicaId, Known> wanted;
    for (const Replica& replica : replicas) {
      Known& known = wanted[replica.id] = known_[replica.id];
      if (!std::exchange(known.is_counted_now, true)) {
        turns_.push_back({.replica = replica, .last = known.last});
      }
    }
    known_.swap(wanted);
    if (turns_.empty() || std::exchange(stepping_, true)) {
      return;
    }
  }
  background_->Post([this] { Step(); });
}

ReplicaBytes StoredBytesCounter::Counted() const {
  ReplicaBytes counted;
  const MutexLock lock(&mutex_);
  for (const auto& [replica, known] : known_) {
    if (known.last) {
      counted[replica.value()] = known.last->bytes;
    }
  }
  return counted;
}

void StoredBytesCounter::Step() {
  Counting counting;
  {
    const MutexLock lock(&mutex_);
    stepping_ = !turns_.empty();
    if (!stepping_) {
      return;
    }
    counting = std::move(turns_.front());
    turns_.pop_front();
  }
  const MonotonicTime begun = clock_->Now();
  const bool has_more = AddPage(&counting);
  const MonotonicTime now = clock_->Now();
  {
    const MutexLock lock(&mutex_);
    if (const auto known = known_.find(counting.replica.id); known != known_.end()) {
      known->second = {.last = counting.last, .is_counted_now = has_more};
      if (has_more) {
        turns_.push_back(std::move(counting));
      }
    }
  }
  background_->PostAt(now + kPausePerWork * (now - begun), [this] { Step(); });
}

// An unreadable replica keeps its last sum. Rebuilding it is the reconciler's job.
bool StoredBytesCounter::AddPage(Counting* counting) const {
  const DataSnapshot snapshot = data_->Snapshot();
  const auto wall_us = static_cast<uint64_t>(clock_->WallNow());
  Sum& sum = counting->sum;
  if (counting->next_key.empty()) {
    const auto meta = data_->ReadMeta(snapshot, counting->replica.id);
    const std::optional<Sum>& last = counting->last;
    if (!meta.ok() ||
        (last && last->applied_index == meta->applied_index() && wall_us < last->until_us)) {
      return false;
    }
    sum.applied_index = meta->applied_index();
  }
  const MonotonicTime until = clock_->Now() + kCountedPageTime;
  const auto page = data_->ReadPage(snapshot, counting->replica.id,
                                    {.begin = counting->next_key,
                                     .limit = kCountedEntriesMax,
                                     .bytes_max = kCountedPageBytes,
                                     .is_time_up = [&] { return clock_->Now() >= until; }});
  if (!page.ok()) {
    return false;
  }
  for (const DataPage::Entry& entry : page->entries) {
    const bool expires = counting->replica.keeps_expired && entry.stored.expiry_us != 0;
    const uint64_t end_us = expires ? entry.stored.expiry_us : UINT64_MAX;
    if (!entry.stored.deleted && wall_us < end_us) {
      sum.bytes += entry.key.size() + entry.stored.value.size();
      sum.until_us = std::min(sum.until_us, end_us);
    }
  }
  if (page->more) {
    counting->next_key = page->NextKey();
  } else {
    counting->last = sum;
  }
  return page->more;
}

}  // namespace quorate
