// The libraries that scripts see.
#ifndef SERVER_REDIS_SCRIPTS_LIBRARIES_H_
#define SERVER_REDIS_SCRIPTS_LIBRARIES_H_

#include <string>
#include <string_view>

#include "server/redis/scripts/lua_context.h"

namespace quorate::redis::scripts {

// Opens all libraries, and hides the globals behind a read-only view. Pushes the real globals.
void OpenSandbox(lua_State* lua);
// Replaces the table on top of the stack by a view of it that no script can change.
void MakeReadOnly(lua_State* lua);

// Each of these pushes a new table of functions.
void PushRedisLibrary(lua_State* lua);
void PushJsonLibrary(lua_State* lua);
void PushMessagePackLibrary(lua_State* lua);
void PushStructLibrary(lua_State* lua);
// Sets find, match, gmatch and gsub in the table on top of the stack.
void SetPatternFunctions(lua_State* lua);

}  // namespace quorate::redis::scripts

#endif  // SERVER_REDIS_SCRIPTS_LIBRARIES_H_
