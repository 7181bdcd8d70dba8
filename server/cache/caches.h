#ifndef SERVER_CACHE_CACHES_H_
#define SERVER_CACHE_CACHES_H_

#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "common/mutex.h"
#include "server/cache/cache_context.h"
#include "server/replication/cache_keeper.h"

namespace kv::v1 {
class ReplicaStatus;
}  // namespace kv::v1

namespace quorate {

class CachePartition;

// Holds a CachePartition for each local replica of a cache keyspace (docs/internals/caches.md).
// Other groups are ignored, and always have room. The node owns it. Thread-safe.
class Caches final : public CacheKeeper {
 public:
  // The use tables share `table_bytes` in proportion to their partitions' budgets.
  Caches(const Runtime& runtime, const DataStore* data, size_t table_bytes);

  // Call this before the first SetReplicas.
  void EvictRedisBy(RedisEvictor* redis) { context_.redis = redis; }
  // Sets the hits, misses and evictions in the size of a cache's replica.
  void AddCounts(kv::v1::ReplicaStatus* replica) const;

  void Attach(ReplicaHost* host) override { context_.host = host; }
  void SetReplicas(const std::vector<ReplicaSpec>& specs) override;
  void AwaitRoom(GroupId group, size_t bytes, MonotonicTime deadline, Callback<Room> done) override;
  void OnRead(GroupId group, std::string_view key, bool found) override;
  void OnLoggedRead(GroupId group, std::string_view key, bool found) override;
  void OnStored(GroupId group, const CachedRecord& record) override;
  void OnRemoved(GroupId group, std::string_view key) override;
  void OnApplied(GroupId group, CacheSize size) override;
  void OnReplaced(GroupId group) override;

 private:
  using Partitions = std::map<GroupId, std::shared_ptr<CachePartition>>;

  [[nodiscard]] std::shared_ptr<CachePartition> Find(GroupId group) const;
  // Sums the stored bytes, or the shares, of the partitions that this node leads.
  [[nodiscard]] std::vector<Sample> BytesByKeyspace(bool shares) const;

  const double table_bytes_;
  CacheContext context_;
  mutable Mutex mutex_;
  Partitions partitions_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<void>> collectors_;
};

}  // namespace quorate

#endif  // SERVER_CACHE_CACHES_H_
