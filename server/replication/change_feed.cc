#include "server/replication/change_feed.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

// What a row, and each of its changes, takes in memory beside keys and values.
constexpr size_t kRowOverhead = 128;
// Rows that a reader takes each time that it has the lock.
constexpr size_t kRowsAtOnce = 64;
// A gap closes all subscribers of a node, so a polled partition keeps this many times as much.
constexpr size_t kWantedMessagesFactor = 8;

size_t BytesOfRow(const internal::v1::ChangeRow& row) {
  size_t bytes = kRowOverhead;
  for (const auto& change : row.changes()) {
    bytes += kRowOverhead + change.key().size() + change.value().size();
  }
  for (const auto& message : row.messages()) {
    bytes += kRowOverhead + message.channel().size() + message.payload().size();
  }
  return bytes;
}

}  // namespace

void ChangeFeed::Want(GroupId group) {
  const MutexLock lock(&mutex_);
  wanted_.insert(group);
  any_wanted_ = true;
}

void ChangeFeed::Drop(GroupId group) {
  const MutexLock lock(&mutex_);
  if (const auto found = partitions_.find(group);
      found != partitions_.end() && !found->second.head.value_or(FeedHead()).has_effects) {
    bytes_ -= found->second.bytes;
    partitions_.erase(found);
  }
  wanted_.erase(group);
  any_wanted_ = !wanted_.empty();
}

bool ChangeFeed::IsWanted(GroupId group) const {
  if (!any_wanted_) {
    return false;
  }
  const MutexLock lock(&mutex_);
  return wanted_.contains(group);
}

void ChangeFeed::Publish(std::vector<Update> updates) {
  bool notify = false;
  {
    const MutexLock lock(&mutex_);
    const bool notified = !moved_.empty();
    for (Update& each : updates) {
      if (each.head.has_effects || wanted_.contains(each.group)) {
        Partition* const partition = &partitions_[each.group];
        Add(std::move(each), partition);
      }
    }
    if (bytes_ > bytes_max_) {
      DropBornBefore(published_ - bytes_max_ / 4 * 3);  // a quarter, since it scans all partitions
    }
    notify = !notified && !moved_.empty();
  }
  if (notify && on_update_) {
    on_update_();
  }
}

void ChangeFeed::Add(Update update, Partition* partition) {
  const FeedHead last = partition->head.value_or(FeedHead());
  // There is a gap if a snapshot was installed or the replica was replaced.
  const bool follows =
      partition->head && last.era == update.head.era && last.stamp == update.after_stamp;
  if (!follows) {
    bytes_ -= partition->bytes;
    *partition = {.after_stamp = update.after_stamp};
  }
  if (update.head.has_effects && !update.had_effects) {
    partition->after_stamp = 0;  // where the watches that follow a cutover begin
  }
  const bool wanted = wanted_.contains(update.group);
  if (wanted && (!follows || last.stamp != update.head.stamp)) {
    moved_.insert(update.group);
  }
  partition->head = update.head;
  for (Row& row : update.rows) {
    const size_t bytes = BytesOfRow(*row);
    partition->rows.push_back({.row = std::move(row), .bytes = bytes, .born = published_});
    published_ += bytes;
    partition->bytes += bytes;
    bytes_ += bytes;
  }
  const size_t most = bytes_each_ * (wanted && update.head.has_effects ? kWantedMessagesFactor : 1);
  while (!partition->rows.empty() &&
         (!wanted || partition->rows.front().row->stamp() <= partition->seen_stamp) &&
         partition->bytes - partition->rows.front().bytes > most) {
    DropOldest(partition);
  }
}

void ChangeFeed::DropOldest(Partition* partition) {
  const Held& oldest = partition->rows.front();
  partition->after_stamp = oldest.row->stamp();
  partition->bytes -= oldest.bytes;
  bytes_ -= oldest.bytes;
  partition->rows.pop_front();
}

// Evicts by age, since the largest partition may just hold one row that nobody has seen yet.
void ChangeFeed::DropBornBefore(uint64_t born) {
  for (auto& [group, partition] : partitions_) {
    while (!partition.rows.empty() && partition.rows.front().born < born) {
      DropOldest(&partition);
    }
  }
}

std::set<GroupId> ChangeFeed::TakeUpdatedGroups() {
  const MutexLock lock(&mutex_);
  return std::exchange(moved_, {});
}

void ChangeFeed::MarkSeen(GroupId group, uint64_t stamp) {
  const MutexLock lock(&mutex_);
  if (const auto found = partitions_.find(group); found != partitions_.end()) {
    found->second.seen_stamp = stamp;
  }
}

std::optional<FeedHead> ChangeFeed::HeadOf(GroupId group) const {
  const MutexLock lock(&mutex_);
  const auto found = partitions_.find(group);
  return found == partitions_.end() ? std::nullopt : found->second.head;
}

bool ChangeFeed::Read(GroupId group, uint32_t era, uint64_t after_stamp, uint64_t through_stamp,
                      const std::function<bool(const Row&)>& take) const {
  std::vector<Row> rows;
  while (after_stamp < through_stamp) {
    rows.clear();
    {
      const MutexLock lock(&mutex_);
      const auto found = partitions_.find(group);
      if (found == partitions_.end()) {
        return false;
      }
      const Partition& partition = found->second;
      const FeedHead head = partition.head.value_or(FeedHead());
      if (head.era != era || head.stamp < through_stamp || partition.after_stamp > after_stamp) {
        return false;
      }
      auto next = std::partition_point(
          partition.rows.begin(), partition.rows.end(),
          [after_stamp](const Held& held) { return held.row->stamp() <= after_stamp; });
      for (; next != partition.rows.end() && next->row->stamp() <= through_stamp &&
             rows.size() < kRowsAtOnce;
           ++next) {
        rows.push_back(next->row);
      }
    }
    if (!std::all_of(rows.begin(), rows.end(), std::cref(take)) || rows.size() < kRowsAtOnce) {
      break;
    }
    after_stamp = rows.back()->stamp();
  }
  return true;
}

void ChangeFeed::FreeMemory() {
  const MutexLock lock(&mutex_);
  DropBornBefore(std::exchange(freed_at_, published_));
}

size_t ChangeFeed::bytes() const {
  const MutexLock lock(&mutex_);
  return bytes_;
}

}  // namespace quorate
