#ifndef SERVER_REDIS_EXECUTION_PAGE_SWEEPER_H_
#define SERVER_REDIS_EXECUTION_PAGE_SWEEPER_H_

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "common/periodic_task.h"
#include "server/cache/redis_evictor.h"
#include "server/redis/execution/orphan_finder.h"

namespace quorate::redis {

// Deletes the orphaned pages of one replica while that leads (docs/internals/redis.md). It takes
// one step at a time: a reader finds a batch, and the executor judges it again and deletes it.
//
// PageSweepers and the step under way share ownership. Thread-safe.
class PageSweeper : public std::enable_shared_from_this<PageSweeper> {
 public:
  PageSweeper(const ExecutionParts* parts, RedisEvictor* evictor, const ReplicaSpec& spec)
      : parts_(*parts), evictor_(evictor), spec_(spec), finder_(parts, spec) {}

  // Begins the slow walk over all owners.
  void Start(Executor* loop);
  // Begins no more batches.
  void Close();
  // Takes the ids of collections whose headers may be gone from the store.
  void Suspect(std::vector<std::string> ids);
  // Walks over the next owners. `done` may be null, and is as in RedisEvictor::AwaitSweep.
  void Walk(RedisEvictor::Swept done);

  [[nodiscard]] const ReplicaSpec& spec() const { return spec_; }

 private:
  // What was asked for since the last step began.
  struct Wanted {
    std::vector<std::string> ids{};
    bool walks = false;
    std::vector<RedisEvictor::Swept> waiters{};
  };

  void Wake();
  void Step();
  void EndStep(bool has_succeeded);

  const ExecutionParts& parts_;
  RedisEvictor* const evictor_;
  const ReplicaSpec spec_;
  PeriodicTask ticks_;
  std::atomic<bool> is_closed_ = false;

  Mutex mutex_;
  Wanted wanted_ ABSL_GUARDED_BY(mutex_);
  bool in_step_ ABSL_GUARDED_BY(mutex_) = false;

  // Only the step under way uses the rest.
  OrphanFinder finder_;
  std::vector<RedisEvictor::Swept> waiters_;
  bool has_failed_ = false;  // the step before
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_PAGE_SWEEPER_H_
