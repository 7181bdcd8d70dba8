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

  // Serves any request linearizably, or fails if this node does not lead.
  void Execute(Execution execution);
  // Serves a request that only reads, with the staleness of `read`. See ReplicaHost::ViewAfter.
  void ReadAfter(const absl::StatusOr<ReadAnswer>& read, bool linearizable, Execution execution);
  void Evict(GroupId group, std::vector<std::string> keys, bool only_with_ttl,
             Callback<uint64_t> done) override;
  void AwaitSweep(GroupId group, Swept done) override;
  // They must be given each view of the cluster.
  [[nodiscard]] PageSweepers* sweepers() { return sweepers_.get(); }
  // Fails all requests, now and later. Call it from outside the loops.
  void Stop();

 private:
  void Read(ReplicaView view, bool linearizable, Execution execution);
  // A request that reads much starts again as a slow one. Only a few readers run those, since all
  // of them together could build a gigabyte of replies.
  void PostRead(ReplicaView view, bool linearizable, bool is_slow, Execution execution);
  // Returns false, and leaves `execution` as it is, if the request needs more than `options` allow.
  bool TryRead(const ReplicaView& view, SnapshotRecords::Options options, Execution& execution);
  // In a cache, a request that may add data first waits for room.
  void SubmitWithRoom(Execution execution);
  void Submit(Execution execution);

  const ExecutionParts parts_;
  const std::vector<Executor*> loops_;
  std::atomic<uint64_t> seed_;
  const std::unique_ptr<PageSweepers> sweepers_;

  Mutex mutex_;
  // They are never removed, and take a few kilobytes while this node does not lead.
  std::map<GroupId, std::unique_ptr<PartitionExecutor>> executors_ ABSL_GUARDED_BY(mutex_);
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_EXECUTORS_H_
