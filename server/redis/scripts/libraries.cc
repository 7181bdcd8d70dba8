#include "server/redis/scripts/libraries.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "common/random.h"

namespace quorate::redis::scripts {

extern "C" {
#include "lua5.1/lua-bitop.h"
}

namespace {

constexpr uint64_t kStepsPerCall = 5;
constexpr uint64_t kStepsPerConversion = 20;
constexpr uint64_t kStepsPerError = 1000;

// A read-only view is an empty table. Its metatable has this function as __newindex.
int RefuseChange(lua_State* lua) { return luaL_error(lua, "Attempt to modify a readonly table"); }

bool IsReadOnly(lua_State* lua, int index) {
  if (luaL_getmetafield(lua, index, "__newindex") == 0) {
    return false;
  }
  const bool read_only = lua_tocfunction(lua, -1) == RefuseChange;
  lua_pop(lua, 1);
  return read_only;
}

int RefuseUnknownGlobal(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    luaL_checkstring(lua, 2));
}

int WriteRaw(lua_State* lua) {
  Charge(lua, kStepsPerCall);
  return IsReadOnly(lua, 1) ? RefuseChange(lua) : CallReplaced(lua);
}

// The replaced function must not return its first argument.
int ReadRaw(lua_State* lua) {
  Charge(lua, kStepsPerCall);
  if (IsReadOnly(lua, 1)) {
    luaL_getmetafield(lua, 1, "__index");
    lua_replace(lua, 1);
  }
  return CallReplaced(lua);
}

int CountArguments(lua_State* lua) {
  Charge(lua, kStepsPerCall + lua_gettop(lua));
  return CallReplaced(lua);
}

int CountResults(lua_State* lua) {
  const int results = CallReplaced(lua);
  Charge(lua, kStepsPerCall + results +
                  (results == 1 ? StringBytesAt(lua, -1) / kCopiedBytesPerStep : 0));
  return results;
}

int CountConversions(lua_State* lua) {
  for (int i = lua_gettop(lua); i > 0; --i) {
    Charge(lua, kStepsPerConversion + StringBytesAt(lua, i) / kParsedBytesPerStep);
  }
  return CountResults(lua);
}

int CountEntries(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  Charge(lua, lua_objlen(lua, 1));
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    Charge(lua, kStepsPerCall);
  }
  return CallReplaced(lua);
}

int CatchErrors(lua_State* lua) {
  const int results = CallReplaced(lua);
  Charge(lua, lua_toboolean(lua, -results) != 0 ? kStepsPerCall + results : kStepsPerError);
  return results;
}

// As in Redis, pcall returns the error of a command as a string.
int ProtectedCall(lua_State* lua) {
  const int results = CatchErrors(lua);
  if (lua_toboolean(lua, -results) == 0 && lua_istable(lua, -1)) {
    lua_remove(lua, PushRawField(lua, -1, "err") == LUA_TSTRING ? -2 : -1);
  }
  return results;
}

// A coroutine has its own count of instructions, and may end before its first hook.
int NewCoroutine(lua_State* lua) {
  Charge(lua, kStepsPerHook);
  return CallReplaced(lua);
}

// Tells the limits which thread runs. The coroutine is at `kIndex`.
template <int kIndex, lua_CFunction kResume>
int ResumeCoroutine(lua_State* lua) {
  struct SwitchBack {
    ~SwitchBack() { CountInstructions(caller); }
    lua_State* caller;
  };
  const SwitchBack back{lua};
  if (lua_State* coroutine = lua_tothread(lua, kIndex)) {
    CountInstructions(coroutine);
  }
  return kResume(lua);
}

// The result has the upvalues that CallReplaced needs: the coroutine, and Lua's own result.
int WrapCoroutine(lua_State* lua) {
  NewCoroutine(lua);
  lua_getupvalue(lua, -1, 1);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, ResumeCoroutine<lua_upvalueindex(1), CountArguments>, 2);
  return 1;
}

int CollectGarbage(lua_State* lua) {
  const std::string_view option = luaL_optstring(lua, 1, "collect");
  if (option == "stop" || option == "restart" || option == "setpause" || option == "setstepmul") {
    lua_pushinteger(lua, 0);  // The setting would outlast the run.
    return 1;
  }
  Charge(lua, option == "count" ? kStepsPerCall : ContextOf(lua).bytes / kParsedBytesPerStep);
  return CallReplaced(lua);
}

int TableLength(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(lua_objlen(lua, 1));
}

uint64_t RangeLength(int64_t first, int64_t last) { return std::max<int64_t>(last - first + 1, 0); }

// Lua's own check of the range overflows.
int UnpackTable(lua_State* lua) {
  const int length = TableLength(lua);
  if (RangeLength(luaL_optint(lua, 2, 1), luaL_optint(lua, 3, length)) > LUAI_MAXCSTACK) {
    return luaL_error(lua, "too many results to unpack");
  }
  return CountResults(lua);
}

int InsertElement(lua_State* lua) {
  if (lua_gettop(lua) == 3) {
    const int length = TableLength(lua);
    Charge(lua, RangeLength(luaL_checkint(lua, 2), length));
  }
  return WriteRaw(lua);
}

int RemoveElement(lua_State* lua) {
  const int length = TableLength(lua);
  const int position = luaL_optint(lua, 2, length);
  Charge(lua, position > 0 ? RangeLength(position, length) : 0);
  return WriteRaw(lua);
}

int JoinElements(lua_State* lua) {
  const int length = TableLength(lua);
  const int last = luaL_optint(lua, 4, length);
  bool valid = true;
  for (int64_t i = luaL_optint(lua, 3, 1); i <= last && valid; ++i) {
    lua_rawgeti(lua, 1, static_cast<int>(i));
    valid = lua_isstring(lua, -1) != 0;
    const size_t bytes = StringBytesAt(lua, -1);
    Charge(lua, lua_type(lua, -1) == LUA_TNUMBER ? kStepsPerConversion : kStepsPerCall);
    lua_pop(lua, 1);
    Charge(lua, bytes / kCopiedBytesPerStep + StringBytesAt(lua, 2) / kParsedBytesPerStep);
  }
  return CallReplaced(lua);
}

// Its upvalue is the script's function, or nil.
int CompareElements(lua_State* lua) {
  Charge(lua, kStepsPerCall +
                  std::min(StringBytesAt(lua, 1), StringBytesAt(lua, 2)) / kCopiedBytesPerStep);
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  } else {
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
  }
  return 1;
}

int SortElements(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2) || lua_isfunction(lua, 2)) {
    lua_pushcclosure(lua, CompareElements, 1);
  }
  return WriteRaw(lua);
}

// Lua's own copies byte by byte, and loops even for an empty string.
int RepeatString(lua_State* lua) {
  const std::string_view part = StringAt(lua, 1);
  const size_t bytes =
      part.size() * std::clamp<lua_Integer>(luaL_checkinteger(lua, 2), 0, kRunBytesMax);
  RequireMemory(lua, 2 * bytes);
  std::string whole(part.substr(0, bytes));
  whole.reserve(bytes);
  while (whole.size() < bytes) {
    whole.append(whole, 0, bytes - whole.size());
  }
  PushString(lua, whole);
  return 1;
}

// The library negates the width, which overflows for the lowest integer.
int BitsToHex(lua_State* lua) {
  if (!lua_isnone(lua, 2)) {
    lua_pushnumber(lua, std::fmin(std::fmax(luaL_checknumber(lua, 2), -8), 8));
    lua_replace(lua, 2);
  }
  return CountArguments(lua);
}

// A seed gives the numbers of POSIX's srand48 and lrand48, as in Redis.
int SeedRandom(lua_State* lua) {
  RunOf(lua).random_state = uint64_t{static_cast<uint32_t>(luaL_checkint(lua, 1))} << 16 | 0x330E;
  return 0;
}

double NextFraction(ScriptRun& run) {
  if (!run.random_state) {
    return UniformUnit(*run.environment->random);
  }
  constexpr uint64_t kRange = std::numeric_limits<int32_t>::max();
  *run.random_state = (*run.random_state * 0x5DEECE66D + 11) % (uint64_t{1} << 48);
  return static_cast<double>((*run.random_state >> 17) % kRange) / kRange;
}

int DrawRandom(lua_State* lua) {
  Charge(lua, kStepsPerCall);
  double number = NextFraction(RunOf(lua));
  const int count = lua_gettop(lua);
  if (count > 2) {
    return luaL_error(lua, "wrong number of arguments");
  }
  if (count > 0) {
    const double low = count == 2 ? luaL_checkint(lua, 1) : 1;
    const double high = luaL_checkint(lua, count);
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    number = std::floor(number * (high - low + 1)) + low;
  }
  lua_pushnumber(lua, number);
  return 1;
}

void PushLibrary(lua_State* lua, lua_CFunction open,
                 std::initializer_list<const char*> without = {}) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 1);
  for (const char* name : without) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
}

void PublishLibrary(lua_State* lua, const char* name,
                    std::initializer_list<luaL_Reg> functions = {}) {
  SetFunctions(lua, functions);
  MakeReadOnly(lua);
  lua_setglobal(lua, name);
}

void OpenBaseLibrary(lua_State* lua) {
  // Without newproxy, a script cannot have a finalizer, which would run without hooks.
  PushLibrary(
      lua, luaopen_base,
      {"dofile", "getfenv", "load", "loadfile", "loadstring", "newproxy", "print", "setfenv"});
  SetFunctions(lua, {{"assert", CountArguments},
                     {"collectgarbage", CollectGarbage},
                     {"error", CountConversions},
                     {"next", ReadRaw},
                     {"pcall", ProtectedCall},
                     {"rawget", ReadRaw},
                     {"rawset", WriteRaw},
                     {"select", CountArguments},
                     {"setmetatable", WriteRaw},
                     {"tonumber", CountConversions},
                     {"tostring", CountConversions},
                     {"unpack", UnpackTable},
                     {"xpcall", CatchErrors}});
  // pairs returns its upvalue, which must be our next.
  lua_getglobal(lua, "pairs");
  lua_getglobal(lua, "next");
  lua_setupvalue(lua, -2, 1);
  lua_pop(lua, 2);
  lua_getglobal(lua, "coroutine");
  PublishLibrary(lua, "coroutine",
                 {{"create", NewCoroutine},
                  {"resume", ResumeCoroutine<1, CatchErrors>},
                  {"wrap", WrapCoroutine},
                  {"yield", CountArguments}});
}

void OpenStringLibrary(lua_State* lua) {
  PushLibrary(lua, luaopen_string, {"dump"});
  SetPatternFunctions(lua);
  PublishLibrary(lua, "string",
                 {{"byte", CountResults},
                  {"char", CountArguments},
                  {"format", CountConversions},
                  {"lower", CountConversions},
                  {"rep", RepeatString},
                  {"reverse", CountConversions},
                  {"sub", CountResults},
                  {"upper", CountConversions}});
  // The real metatable of strings leads to the real library.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_newtable(lua);
  lua_getglobal(lua, "string");
  lua_setfield(lua, -2, "__index");
  MakeReadOnly(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

}  // namespace

void MakeReadOnly(lua_State* lua) {
  lua_newtable(lua);
  lua_createtable(lua, 0, 3);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, RefuseChange);
  lua_setfield(lua, -2, "__newindex");
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_remove(lua, -2);
}

void OpenSandbox(lua_State* lua) {
  OpenBaseLibrary(lua);
  OpenStringLibrary(lua);
  PushLibrary(lua, luaopen_table);
  PublishLibrary(lua, "table",
                 {{"concat", JoinElements},
                  {"foreach", CountEntries},
                  {"foreachi", CountEntries},
                  {"insert", InsertElement},
                  {"maxn", CountEntries},
                  {"remove", RemoveElement},
                  {"sort", SortElements}});
  PushLibrary(lua, luaopen_math);
  PublishLibrary(lua, "math", {{"random", DrawRandom}, {"randomseed", SeedRandom}});
  PushLibrary(lua, luaopen_bit);
  PublishLibrary(lua, "bit", {{"tohex", BitsToHex}});
  PushJsonLibrary(lua);
  PublishLibrary(lua, "cjson");
  PushMessagePackLibrary(lua);
  PublishLibrary(lua, "cmsgpack");
  PushStructLibrary(lua);
  PublishLibrary(lua, "struct");
  PushRedisLibrary(lua);
  PublishLibrary(lua, "redis");

  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  lua_newtable(lua);
  SetFunctions(lua, {{"__index", RefuseUnknownGlobal}});
  lua_setmetatable(lua, -2);
  lua_pushvalue(lua, -1);
  PublishLibrary(lua, "_G");
  lua_getglobal(lua, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
}

}  // namespace quorate::redis::scripts
