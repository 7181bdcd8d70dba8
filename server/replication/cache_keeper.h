#ifndef SERVER_REPLICATION_CACHE_KEEPER_H_
#define SERVER_REPLICATION_CACHE_KEEPER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "common/callback.h"
#include "common/executor.h"
#include "server/replication/replica_spec.h"

namespace quorate {

class ReplicaHost;

struct CacheSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;  // of keys and values
};

struct CachedRecord {
  std::string_view key;
  uint64_t stamp = 0;  // of its version
  bool has_ttl = false;
};

// Keeps the local replicas of cache keyspaces within their budgets (server/cache/). It outlives the
// host, which calls it on any thread and only for such replicas. It must not block.
class CacheKeeper {
 public:
  // Counts a write's bytes against the budget until it is destroyed. It may be null.
  using Room = std::shared_ptr<void>;

  virtual ~CacheKeeper() = default;

  // This is the first call.
  virtual void Attach(ReplicaHost* host) = 0;
  // Takes all specs of the node. A host that stops passes none.
  virtual void SetReplicas(const std::vector<ReplicaSpec>& specs) = 0;
  // Calls `done` once a write of `bytes` may be proposed, which is usually at once. If the
  // partition stays full, it fails as not done with QUOTA_EXCEEDED for the field "budget".
  virtual void AwaitRoom(GroupId group, size_t bytes, MonotonicTime deadline,
                         Callback<Room> done) = 0;

  virtual void OnRead(GroupId group, std::string_view key, bool found) = 0;
  // The rest come from the apply loop, on every replica. This is for a get in a logged batch.
  virtual void OnLoggedRead(GroupId group, std::string_view key, bool found) = 0;
  virtual void OnStored(GroupId group, const CachedRecord& record) = 0;
  virtual void OnRemoved(GroupId group, std::string_view key) = 0;
  // Entries have reached the store, and are about to be answered.
  virtual void OnApplied(GroupId group, CacheSize size) = 0;
  // A snapshot has replaced the records.
  virtual void OnReplaced(GroupId group) = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_CACHE_KEEPER_H_
