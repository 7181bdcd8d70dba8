// The console's calls for Redis keyspaces. The page chooses keys and places, never commands.
#ifndef TOOLS_KVCTL_CONSOLE_REDIS_BROWSER_H_
#define TOOLS_KVCTL_CONSOLE_REDIS_BROWSER_H_

#include <string>
#include <vector>

#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/console/console_server.h"
#include "tools/kvctl/redis/redis_connection.h"

namespace quorate::kvctl {

// `context` must be connected, and must outlive the calls.
[[nodiscard]] ConsoleCalls RedisBrowserCalls(Context* context);

// Runs a MULTI in database 0, over the browser's route. It may run twice if a node fails.
absl::Status RunInRedisKeyspace(Context& context, const std::string& keyspace,
                                const std::vector<RedisCommand>& commands);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CONSOLE_REDIS_BROWSER_H_
