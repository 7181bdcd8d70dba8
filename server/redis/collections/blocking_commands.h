#ifndef SERVER_REDIS_COLLECTIONS_BLOCKING_COMMANDS_H_
#define SERVER_REDIS_COLLECTIONS_BLOCKING_COMMANDS_H_

#include <cstdint>
#include <optional>

#include "server/redis/command.h"

namespace quorate::redis {

// Takes a command that may block. Returns nothing if it reads streams or its timeout is invalid.
[[nodiscard]] std::optional<uint64_t> PopTimeoutMsOf(const internal::v1::RedisCommand& command);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_BLOCKING_COMMANDS_H_
