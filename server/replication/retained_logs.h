// How much of their logs a node's groups may keep for followers that lag.
#ifndef SERVER_REPLICATION_RETAINED_LOGS_H_
#define SERVER_REPLICATION_RETAINED_LOGS_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "common/mutex.h"
#include "raft/types.h"

namespace quorate {

// What all logs of a node keep only for followers that lag. Each may be short enough, and together
// they would still fill the disk. Any thread.
class RetainedLogs {
 public:
  explicit RetainedLogs(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // The group keeps so much more than it would without its followers; 0: nothing, which is also
  // what a group tells at its end. False: it may not, since all together exceed the bound and those
  // that keep more do not suffice. It is cut then, and counts no more.
  [[nodiscard]] bool Keep(GroupId group, uint64_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  const uint64_t bytes_max_;
  Mutex mutex_;
  uint64_t total_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<GroupId, uint64_t> kept_ ABSL_GUARDED_BY(mutex_);
  // The same, the longest last: at the bound each group asks about once a second, and all workers
  // wait for the lock.
  std::set<std::pair<uint64_t, GroupId>> by_length_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RETAINED_LOGS_H_
