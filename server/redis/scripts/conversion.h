// Converts between replies and Lua values, by the rules of Redis.
#ifndef SERVER_REDIS_SCRIPTS_CONVERSION_H_
#define SERVER_REDIS_SCRIPTS_CONVERSION_H_

#include <string_view>

#include "server/redis/scripts/lua_context.h"

namespace quorate::redis::scripts {

// Takes one reply from the start of `encoded`, which a ReplyWriter wrote, and pushes its value.
void PushReply(lua_State* lua, std::string_view& encoded);
// Pushes {err = text}. A text of one word gets the code ERR.
void PushErrorTable(lua_State* lua, std::string_view text);
// Replaces the value on top of the stack by {name = value}.
void WrapInTable(lua_State* lua, const char* name);
// Pops a value and writes it as one reply. It calls no metamethod.
void PopReply(lua_State* lua, ReplyWriter& reply);

}  // namespace quorate::redis::scripts

#endif  // SERVER_REDIS_SCRIPTS_CONVERSION_H_
