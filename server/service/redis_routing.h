#ifndef SERVER_SERVICE_REDIS_ROUTING_H_
#define SERVER_SERVICE_REDIS_ROUTING_H_

#include <string>

#include "internal/v1/redis.pb.h"
#include "server/redis/stored_key.h"

namespace quorate {

// Returns the key that routes each attempt at a request. After a cutover, its partition has the
// request ids of the former one. A retry that was split by slot would apply twice.
[[nodiscard]] inline std::string KeyToRoute(const internal::v1::ExecuteRequest& request) {
  return redis::KeyAtSlot(request.commands().empty() ? 0 : request.commands(0).slot());
}

}  // namespace quorate

#endif  // SERVER_SERVICE_REDIS_ROUTING_H_
