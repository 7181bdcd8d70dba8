#ifndef SERVER_REDIS_EXECUTION_LARGE_READS_H_
#define SERVER_REDIS_EXECUTION_LARGE_READS_H_

#include <cstddef>
#include <deque>

#include "common/mutex.h"
#include "server/redis/execution/execution.h"

namespace quorate::redis {

// Makes the reads that need much memory take turns, so that together they use about a quarter of
// the node's limit. One may always run. Those that wait occupy no reader, so other slow reads pass
// them. Admission control limits how many wait.
//
// Executors owns it. It is thread-safe.
class LargeReads {
 public:
  explicit LargeReads(const ExecutionParts* parts);

  // Runs `read` on a reader, in the order of arrival.
  void Post(GroupId group, Task read);
  // Drops the reads that wait, now and later, with their snapshots. The readers do the same.
  void Close();

 private:
  struct Waiting {
    GroupId group{};
    Task read{};
  };

  void StartNext(size_t ended);

  const ExecutionParts& parts_;
  const size_t running_max_;

  Mutex mutex_;
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  size_t running_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_LARGE_READS_H_
