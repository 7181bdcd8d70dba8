#ifndef SERVER_REDIS_EXECUTION_EXECUTION_H_
#define SERVER_REDIS_EXECUTION_EXECUTION_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "common/callback.h"
#include "internal/v1/redis.pb.h"
#include "server/redis/command.h"
#include "server/replication/cache_keeper.h"
#include "server/replication/replica_host.h"

namespace quorate::redis {

class WakeupExchange;

// What the executors of a node depend on. The pointers must outlive them.
struct ExecutionParts {
  const Clock* clock = nullptr;
  ReplicaHost* host = nullptr;
  const DataStore* data = nullptr;
  ScriptRunnerFactory scripts{};           // if it is empty, scripts are off in all keyspaces
  CacheKeeper* caches = nullptr;           // needed if any keyspace is a cache
  size_t memory_bytes_max = 0;             // of the node; 0: no limit
  WakeupExchange* wakeups = nullptr;       // without it, blocked clients only poll
  std::function<WallMicros()> wall_now{};  // for EXPIREAT and the like; if it is empty, `clock`'s
};

// One attempt at a request, at a node that has a replica of its partition.
struct Execution {
  std::shared_ptr<const internal::v1::ExecuteRequest> request{};
  GroupId group{};
  MonotonicTime deadline{};
  std::optional<SlotRange> slots{};  // of the partition; set only in a cluster
  // These are settings of the keyspace.
  size_t value_bytes_max = 0;
  bool allows_scripts = false;
  bool is_cache = false;
  bool at_follower = false;  // as in CallOptions, if the request only reads
  // If set, the arguments of the request's one command are stored keys to evict.
  bool evicts = false;
  bool evicts_only_with_ttl = false;
  // An error's outcome concerns only this attempt. REASON_CONFLICT asks for another one at once.
  Callback<internal::v1::ExecuteResponse> done{};
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_EXECUTION_H_
