#include "server/replication/group_directory.h"

#include <algorithm>

namespace quorate {

GroupDirectory::~GroupDirectory() {
  for (auto& bucket : buckets_) {
    for (GroupSlot* slot = bucket.load(); slot != nullptr;) {
      GroupSlot* const next = slot->next;
      delete slot;
      slot = next;
    }
  }
}

GroupSlot* GroupDirectory::Find(GroupId group) const {
  GroupSlot* slot = buckets_[group.value() % kBuckets].load(std::memory_order_acquire);
  while (slot != nullptr && slot->group != group) {
    slot = slot->next;
  }
  return slot;
}

GroupSlot* GroupDirectory::FindOrMake(GroupId group) {
  // Applying asks for each batch, and slots stay for good.
  if (GroupSlot* const present = Find(group)) {
    return present;
  }
  MutexLock lock(&making_);
  if (GroupSlot* const present = Find(group)) {
    return present;
  }
  auto& bucket = buckets_[group.value() % kBuckets];
  auto slot = std::make_unique<GroupSlot>(group);
  slot->next = bucket.load(std::memory_order_relaxed);
  bucket.store(slot.get(), std::memory_order_release);
  return slot.release();
}

std::vector<ReplicaStats> GroupDirectory::Stats() const {
  const auto read = [](const auto& figure) { return figure.load(std::memory_order_relaxed); };
  std::vector<ReplicaStats> all;
  for (const auto& bucket : buckets_) {
    for (const GroupSlot* slot = bucket.load(std::memory_order_acquire); slot != nullptr;
         slot = slot->next) {
      if (!read(slot->wanted)) {
        continue;
      }
      const GroupStats& stats = slot->stats;
      all.push_back({.group = slot->group,
                     .role = read(stats.role),
                     .quarantined = read(stats.quarantined),
                     .returning = read(stats.returning),
                     .leader_node = read(slot->leader_node),
                     .term = read(stats.term),
                     .apply_lag = read(stats.apply_lag),
                     .commit_lag = read(stats.commit_lag),
                     .follower_lag = read(stats.follower_lag),
                     .log_bytes = read(stats.log_bytes),
                     .open_writes = read(stats.open_writes),
                     .open_reads = read(stats.open_reads),
                     .request_rows = read(stats.request_rows),
                     .request_memory_bytes = read(stats.request_memory_bytes),
                     .oldest_request_us = read(stats.oldest_request_us),
                     .newest_request_us = read(stats.newest_request_us),
                     .time_zero = read(slot->time_zero),
                     .applied_index = slot->applied.Load().index,
                     .deletions = read(stats.deletions),
                     .quiet = read(stats.quiet),
                     .due_at = read(stats.due_at)});
    }
  }
  std::sort(all.begin(), all.end(),
            [](const auto& left, const auto& right) { return left.group < right.group; });
  return all;
}

std::map<GroupId, NodeId> GroupDirectory::Leaders() const {
  std::map<GroupId, NodeId> leaders;
  for (const auto& bucket : buckets_) {
    for (const GroupSlot* slot = bucket.load(std::memory_order_acquire); slot != nullptr;
         slot = slot->next) {
      const NodeId leader = slot->leader_node.load(std::memory_order_relaxed);
      if (!leader.IsZero() && slot->wanted.load(std::memory_order_relaxed)) {
        leaders.emplace(slot->group, leader);
      }
    }
  }
  return leaders;
}

}  // namespace quorate
