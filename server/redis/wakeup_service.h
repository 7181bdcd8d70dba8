#ifndef SERVER_REDIS_WAKEUP_SERVICE_H_
#define SERVER_REDIS_WAKEUP_SERVICE_H_

#include <cstdint>
#include <functional>

#include "internal/v1/redis.pb.h"

namespace quorate::redis {

// Delivers the leaders' wake-ups to this node's blocked Redis clients. It is thread-safe.
class WakeupService {
 public:
  virtual ~WakeupService() = default;
  // Returns the waiter for a client's requests. Any thread may call `wake`, which must only post.
  [[nodiscard]] virtual internal::v1::RedisWaiter Add(std::function<void()> wake) = 0;
  virtual void Remove(uint64_t id) = 0;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_WAKEUP_SERVICE_H_
