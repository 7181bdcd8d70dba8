#ifndef SERVER_REDIS_EXECUTION_EXECUTORS_H_
#define SERVER_REDIS_EXECUTION_EXECUTORS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "server/cache/redis_evictor.h"
#include "server/redis/execution/execution.h"
#include "server/redis/execution/snapshot_records.h"

namespace quorate::redis {

struct ExecutorLoop;
class LargeReads;
class PageSweepers;
class PartitionExecutor;

// Serves the Redis keyspaces that have a replica on this node. A request that only reads runs on a
// view of the replica, and any other goes to its partition's executor.
//
// The node owns it, and stops its loops before destroying it. It is thread-safe. A reply runs on
// the calling thread or a loop, and must not block.
class Executors final : public RedisEvictor {
 public:
  // `seed` differs between nodes, and between the runs of one.
  Executors(const Runtime& runtime, ExecutionParts parts, uint64_t seed);
  ~Executors() override;

  // Returns whether the request needs no executor, unless it meets a key that is due.
  [[nodiscard]] static bool OnlyReads(const internal::v1::ExecuteRequest& request);

  // Serves any request linearizably, or fails if that takes the leader and this is not it.
  void Execute(Execution execution);
  // Serves a request that only reads, with the staleness of `read`. See ReplicaHost::ViewAfter.
  void ReadAfter(const absl::StatusOr<ReadAnswer>& read, bool linearizable, Execution execution);
  void Evict(GroupId group, std::vector<std::string> keys, bool only_with_ttl,
             Callback<uint64_t> done) override;
  void AwaitSweep(GroupId group, Swept done) override;
  // They must be given each view of the cluster.
  [[nodiscard]] PageSweepers* sweepers() { return sweepers_.get(); }
  // See PartitionExecutor.
  void FreeMemory();
  // Fails all requests, now and later. Call it from outside the loops.
  void Stop();

 private:
  void Read(ReplicaView view, bool linearizable, Execution execution);
  void PostRead(ReplicaView view, SnapshotRecords::Options options, Execution execution);
  // A request that needs more than `options` allow starts again: first on any reader, then on one
  // of the few for slow reads, and at last in turn with the other large ones.
  void TryRead(ReplicaView view, SnapshotRecords::Options options, Execution execution);
  // In a cache, a request that may add data first waits for room.
  void SubmitWithRoom(Execution execution);
  void Submit(Execution execution);

  const ExecutionParts parts_;
  std::vector<ExecutorLoop> loops_;
  std::atomic<uint64_t> seed_;
  const std::unique_ptr<PageSweepers> sweepers_;
  const std::unique_ptr<LargeReads> large_reads_;

  Mutex mutex_;
  // The idle ones of groups that this node no longer leads are removed when another is added.
  std::map<GroupId, std::shared_ptr<PartitionExecutor>> executors_ ABSL_GUARDED_BY(mutex_);
  size_t added_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_EXECUTORS_H_
