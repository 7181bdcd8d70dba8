#ifndef SERVER_REPLICATION_TRANSACTION_DIRECTORY_H_
#define SERVER_REPLICATION_TRANSACTION_DIRECTORY_H_

#include <cstdint>
#include <map>
#include <utility>

#include "common/mutex.h"
#include "raft/types.h"
#include "server/replication/group_directory.h"
#include "server/replication/replica_answers.h"

namespace quorate {

// Publishes the unfinished transactions of all local replicas. The apply loops write it before they
// answer or notify anybody. Only groups with such transactions cost anything. Thread-safe.
class TransactionDirectory {
 public:
  void Publish(GroupId group, TransactionRecords records) {
    const MutexLock lock(&mutex_);
    if (records.empty()) {
      groups_.erase(group);
    } else {
      groups_[group].swap(records);
    }
  }

  [[nodiscard]] bool Has(GroupId group, uint64_t index) const {
    const MutexLock lock(&mutex_);
    const auto found = groups_.find(group);
    return found != groups_.end() && found->second.contains(index);
  }

  [[nodiscard]] TransactionRecords Of(GroupId group) const {
    const MutexLock lock(&mutex_);
    const auto found = groups_.find(group);
    return found == groups_.end() ? TransactionRecords() : found->second;
  }

  // Also forgets the groups whose replicas were removed.
  [[nodiscard]] std::map<GroupId, TransactionRecords> List(const GroupDirectory& slots) {
    const MutexLock lock(&mutex_);
    std::erase_if(groups_, [&slots](const auto& each) { return !slots.Find(each.first)->wanted; });
    return groups_;
  }

 private:
  mutable Mutex mutex_;
  std::map<GroupId, TransactionRecords> groups_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_TRANSACTION_DIRECTORY_H_
