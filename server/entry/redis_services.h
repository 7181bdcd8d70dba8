#ifndef SERVER_ENTRY_REDIS_SERVICES_H_
#define SERVER_ENTRY_REDIS_SERVICES_H_

#include <functional>

#include "common/executor.h"
#include "raft/types.h"
#include "server/entry/services.h"
#include "server/redis/wakeup_service.h"

namespace quorate {

// What a Redis port needs of its node, beside the KeyValueService. The node owns all of it.
struct RedisServices {
  redis::WakeupService* wakeups = nullptr;
  // Its events are the messages of a Redis keyspace. The port itself checks who may get them.
  WatchService* messages = nullptr;
  // Returns the node that is known to lead a partition of a Redis keyspace, or zero.
  std::function<NodeId(GroupId)> leader_of{};
  std::function<bool(NodeId)> is_alive{};
  // The time that EXAT and the like count from. If it is empty, the port uses its own clock.
  std::function<WallMicros()> wall_now{};
};

}  // namespace quorate

#endif  // SERVER_ENTRY_REDIS_SERVICES_H_
