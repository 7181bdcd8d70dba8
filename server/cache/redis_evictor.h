#ifndef SERVER_CACHE_REDIS_EVICTOR_H_
#define SERVER_CACHE_REDIS_EVICTOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/callback.h"
#include "raft/types.h"

namespace quorate {

// Evicts from Redis keyspaces, in which only the executor may delete. Thread-safe.
class RedisEvictor {
 public:
  using Swept = absl::AnyInvocable<void(bool has_succeeded)>;

  virtual ~RedisEvictor() = default;
  // Deletes the stored keys. With `only_with_ttl`, it spares those that have no ttl by then. `done`
  // gets their number once that is applied, or an error within seconds. It deletes a page or owner
  // of a collection only if that has lost its header.
  virtual void Evict(GroupId group, std::vector<std::string> keys, bool only_with_ttl,
                     Callback<uint64_t> done) = 0;
  // Looks at some owners, and calls `done` once all orphaned pages that are known have been
  // deleted. Those of the keys that were evicted before are known.
  virtual void AwaitSweep(GroupId group, Swept done) = 0;
};

}  // namespace quorate

#endif  // SERVER_CACHE_REDIS_EVICTOR_H_
