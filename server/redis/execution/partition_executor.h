#ifndef SERVER_REDIS_EXECUTION_PARTITION_EXECUTOR_H_
#define SERVER_REDIS_EXECUTION_PARTITION_EXECUTOR_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "common/periodic_task.h"
#include "common/random.h"
#include "server/redis/execution/effects_chain.h"
#include "server/redis/execution/execution.h"
#include "server/redis/execution/overlay.h"
#include "server/replication/gate.h"

namespace quorate::redis {

class PageSweepers;

// What the executors on one loop share. Only that loop uses the map.
struct ExecutorLoop {
  Executor* tasks = nullptr;
  // By keyspace. A Lua state for each partition of a cluster would take too much memory.
  std::map<std::string, std::weak_ptr<ScriptRunner>> cluster_scripts{};
};

// Runs the requests for one partition at its leader, one at a time and ahead of the log, and
// proposes what they change. docs/internals/redis.md has the rules. It never runs a request again
// after a failure: the client's node does that.
//
// Executors owns it, and closes it before the node's loops stop. Its pending tasks share ownership,
// and there is one as long as it leads or has requests. Any thread may call it.
class PartitionExecutor : public std::enable_shared_from_this<PartitionExecutor> {
 public:
  // The pointers must outlive it.
  PartitionExecutor(const ExecutionParts* parts, const PageSweepers* sweepers, ExecutorLoop* loop,
                    GroupId group, uint64_t seed)
      : parts_(*parts),
        sweepers_(sweepers),
        shared_(loop),
        loop_(loop->tasks),
        group_(group),
        random_(seed) {}

  // Admission control limits how many requests wait here.
  void Submit(Execution execution);
  // Drops the compiled scripts and the older rows of WATCH.
  void FreeMemory();
  // Fails all requests, now and later. It waits for the one that is running.
  void Close();

 private:
  struct Queued {
    Execution execution;
    int misses = 0;       // how often it was set aside for the disk
    int page_misses = 0;  // these come on top, since each page leads only to the next
    bool is_slow = false;
  };
  // One batch while its requests run.
  struct Draft;

  void Enqueue(Queued queued);
  // Runs `event` on the loop, and then whatever has become possible.
  void Post(Task event);
  void Drain();
  void Advance();
  [[nodiscard]] bool IsTurnOfSlow() const;
  // Returns when a request that begins `now` is undone as slow.
  [[nodiscard]] MonotonicTime QuickUntil(const Queued& queued, MonotonicTime now) const;
  void BeginChain();
  // Obtains a view, and runs the requests that arrived before it was asked for.
  void TakeView();
  // `is_confirmed` says that the view is known to be linearizable.
  void RunBatch(const ReplicaView& view, bool is_confirmed);
  void RunOne(Queued queued, Draft* draft);
  [[nodiscard]] std::shared_ptr<ScriptRunner> ScriptsFor(const Execution& execution);
  // Has these collections swept once the request has been applied.
  void SweepAfter(std::vector<std::string> ids, Execution* execution) const;
  static void Hold(Execution execution, internal::v1::ExecuteResponse response, bool has_written,
                   Draft* draft);
  void Propose(Draft draft);
  // Gives a batch without an entry its result, by checking that this replica still leads.
  void ConfirmBatch(uint64_t id);
  void Prefetch(Queued queued, ReplicaId replica, std::string missed_key);
  void FailQueued(const absl::Status& why);
  // Enforces deadlines, and frees the memory of a former leader. Returns whether to go on.
  bool Tick();

  const ExecutionParts& parts_;
  const PageSweepers* const sweepers_;
  ExecutorLoop* const shared_;
  Executor* const loop_;
  const GroupId group_;

  Mutex mutex_;
  std::vector<Queued> arrived_ ABSL_GUARDED_BY(mutex_);
  std::vector<Task> events_ ABSL_GUARDED_BY(mutex_);
  bool is_scheduled_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;

  // The rest is used inside the gate.
  Gate gate_;
  SeededRandom random_;
  std::deque<Queued> queue_;
  size_t confirmed_ = 0;      // this many of `queue_` may use the next view
  bool awaits_host_ = false;  // for a view, or for the first entry of a chain
  uint64_t term_ = 0;         // in which the chain began
  EffectsChain chain_;
  Overlay overlay_;
  // Until then, each request has its own entry and waits for the one before, as a disk is full.
  MonotonicTime one_by_one_until_;
  // Requests that were undone because they took long. Each runs in a batch of its own, and then
  // leaves as much time to the others, so that scripts that loop stop nobody else.
  std::deque<Queued> slow_;
  MonotonicTime slow_ended_;
  Duration slow_took_{0};
  bool has_quick_clients_ = false;  // a quick request has run since `slow_ended_`
  int undone_ = 0;                  // requests that turned out slow since then
  PeriodicTask slow_turn_;
  std::shared_ptr<ScriptRunner> scripts_;  // null until it is needed
  PeriodicTask ticks_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_PARTITION_EXECUTOR_H_
