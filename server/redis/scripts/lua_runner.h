#ifndef SERVER_REDIS_SCRIPTS_LUA_RUNNER_H_
#define SERVER_REDIS_SCRIPTS_LUA_RUNNER_H_

#include <cstdint>
#include <memory>

#include "server/redis/command.h"

namespace quorate::redis {

// Returns a runner of Lua 5.1 scripts (docs/using/redis.md). It is cheap until its first script.
[[nodiscard]] std::unique_ptr<ScriptRunner> NewLuaRunner();
// The same with another limit of steps for each run, which tests reach sooner.
[[nodiscard]] std::unique_ptr<ScriptRunner> NewLuaRunnerWithSteps(uint64_t steps_max);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_SCRIPTS_LUA_RUNNER_H_
