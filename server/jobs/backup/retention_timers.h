#ifndef SERVER_JOBS_BACKUP_RETENTION_TIMERS_H_
#define SERVER_JOBS_BACKUP_RETENTION_TIMERS_H_

#include <map>
#include <utility>
#include <vector>

#include "server/service/forwarding/partition_client.h"

namespace quorate {

// Counts down how long dropped keyspaces and backup jobs are kept. Every node times them by its
// steady clock, and the meta leader proposes the steps. So no wall clock can erase data early.
// Restarts only make it stay longer.
//
// The Backups object owns it. It runs on the control loop.
class RetentionTimers {
 public:
  // The pointers must outlive it.
  RetentionTimers(const Clock* clock, Executor* control, const MetaClient* meta,
                  PartitionClient* partition_client)
      : clock_(clock), meta_(meta), partition_client_(partition_client), scope_(control) {}

  void Poll(const ClusterView& view);

 private:
  using Key = std::pair<uint64_t /*keyspace*/, uint64_t /*job, or 0*/>;

  struct Timer {
    uint64_t keep_ms = 0;
    MonotonicTime since;  // when this node first saw that value
  };

  Coroutine<> ProposeAll(std::vector<internal::v1::ClusterCommand> commands);

  const Clock* const clock_;
  const MetaClient* const meta_;
  PartitionClient* const partition_client_;
  std::map<Key, Timer> timers_;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_BACKUP_RETENTION_TIMERS_H_
