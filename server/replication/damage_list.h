#ifndef SERVER_REPLICATION_DAMAGE_LIST_H_
#define SERVER_REPLICATION_DAMAGE_LIST_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "raft/types.h"
#include "server/replication/replica_health.h"

namespace quorate {

// Lists the local replicas whose log or data is corrupt or partly missing, until they are removed.
// Those not marked `silent` keep serving, since an unreadable value does not affect Raft's
// guarantees about the log. Thread-safe.
class DamageList {
 public:
  // Records damage. It may be called repeatedly for one replica.
  void Add(GroupId group, DamagedReplica found) {
    const MutexLock lock(&mutex_);
    Entry& entry = entries_[group];
    if (found.replica < entry.damaged.replica) {
      return;  // that replica has been replaced
    }
    found.silent |= entry.damaged.replica == found.replica && entry.damaged.silent;
    entry.damaged = found;
    ++entry.times;
    times_.fetch_add(1, std::memory_order_relaxed);
  }
  // Calls Add and returns true if `status` is kDataLoss.
  bool AddIfDamage(GroupId group, DamagedReplica found, const absl::Status& status) {
    if (!absl::IsDataLoss(status)) {
      return false;
    }
    Add(group, found);
    return true;
  }
  void Remove(GroupId group) {
    const MutexLock lock(&mutex_);
    entries_.erase(group);
  }
  [[nodiscard]] std::vector<DamagedReplica> List() const {
    const MutexLock lock(&mutex_);
    std::vector<DamagedReplica> replicas;
    for (const auto& [group, entry] : entries_) {
      replicas.push_back(entry.damaged);
    }
    return replicas;
  }
  // These count the reports of damage, in all groups (without a lock) and in one.
  [[nodiscard]] uint64_t Times() const { return times_.load(std::memory_order_relaxed); }
  [[nodiscard]] uint64_t TimesIn(GroupId group) const {
    const MutexLock lock(&mutex_);
    const auto found = entries_.find(group);
    return found == entries_.end() ? 0 : found->second.times;
  }

 private:
  struct Entry {
    DamagedReplica damaged;
    uint64_t times = 0;
  };
  mutable Mutex mutex_;
  std::map<GroupId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> times_{0};
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_DAMAGE_LIST_H_
