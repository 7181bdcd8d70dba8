#ifndef SERVER_REDIS_EXECUTION_PAGE_SWEEPERS_H_
#define SERVER_REDIS_EXECUTION_PAGE_SWEEPERS_H_

#include <map>
#include <memory>
#include <vector>

#include "common/mutex.h"
#include "server/cache/redis_evictor.h"
#include "server/cluster/state/cluster_view.h"
#include "server/redis/execution/execution.h"

namespace quorate::redis {

class PageSweeper;

// Holds a PageSweeper for each local replica of a Redis keyspace that is not hidden. Without such
// a replica it has no timer. Executors owns it. Thread-safe.
class PageSweepers final : public ViewListener {
 public:
  // The arguments must outlive it.
  PageSweepers(const ExecutionParts* parts, RedisEvictor* evictor, Executor* timers)
      : parts_(parts), evictor_(evictor), timers_(timers) {}

  void OnView(std::shared_ptr<const ClusterView> view) override;
  // Sweeps these replicas, and no others.
  void SetReplicas(const std::vector<ReplicaSpec>& specs);
  // Returns null if the group is not swept.
  [[nodiscard]] std::shared_ptr<PageSweeper> Find(GroupId group) const;

 private:
  using Sweepers = std::map<GroupId, std::shared_ptr<PageSweeper>>;

  const ExecutionParts* const parts_;
  RedisEvictor* const evictor_;
  Executor* const timers_;
  mutable Mutex mutex_;
  Sweepers sweepers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_PAGE_SWEEPERS_H_
