#ifndef SERVER_REPLICATION_RETAINED_LOGS_H_
#define SERVER_REPLICATION_RETAINED_LOGS_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "common/mutex.h"
#include "raft/types.h"

namespace quorate {

// Limits the log bytes that all groups of a node retain for lagging followers. Logs that are each
// within their own limit could still fill the disk together. Thread-safe.
class RetainedLogs {
 public:
  explicit RetainedLogs(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // Records that the group retains `bytes` extra for its followers; a stopping group passes 0.
  // Returns false if the total would exceed the limit even without the groups that retain more. The
  // group is then no longer counted, and must truncate its log.
  [[nodiscard]] bool Keep(GroupId group, uint64_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  const uint64_t bytes_max_;
  Mutex mutex_;
  uint64_t total_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<GroupId, uint64_t> kept_ ABSL_GUARDED_BY(mutex_);
  // `kept_` sorted by size. At the limit each group calls Keep about once a second and all workers
  // share the lock, so the search must be short.
  std::set<std::pair<uint64_t, GroupId>> by_length_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RETAINED_LOGS_H_
