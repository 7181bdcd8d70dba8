#ifndef SERVER_CACHE_REDIS_EVICTOR_H_
#define SERVER_CACHE_REDIS_EVICTOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "common/callback.h"
#include "raft/types.h"

namespace quorate {

// Evicts from Redis keyspaces, in which only the executor may delete. Thread-safe.
class RedisEvictor {
 public:
  virtual ~RedisEvictor() = default;
  // Deletes the stored keys. With `only_with_ttl`, it spares those that have no ttl by then. `done`
  // gets their number once that is applied, or an error within seconds.
  virtual void Evict(GroupId group, std::vector<std::string> keys, bool only_with_ttl,
                     Callback<uint64_t> done) = 0;
};

}  // namespace quorate

#endif  // SERVER_CACHE_REDIS_EVICTOR_H_
