// What the C++ functions of a Lua state share, and the limits of a run.
//
// We link the build of Lua that raises errors as C++ exceptions, so they run our destructors. Any
// function that takes a lua_State may raise one, and must be called within a protected call.
#ifndef SERVER_REDIS_SCRIPTS_LUA_CONTEXT_H_
#define SERVER_REDIS_SCRIPTS_LUA_CONTEXT_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "lua5.1/lua.hpp"
#include "server/redis/command.h"

namespace quorate::redis::scripts {

// A step is one Lua instruction, or other work of about 10 ns.
inline constexpr uint64_t kStepsMax = 50'000'000;
inline constexpr int kStepsPerHook = 1000;
inline constexpr size_t kCopiedBytesPerStep = 32;
inline constexpr size_t kParsedBytesPerStep = 4;
// This counts garbage too, which may be half of it.
inline constexpr size_t kRunBytesMax = size_t{128} << 20;
// For replies, JSON and patterns.
inline constexpr int kNestingMax = 1000;

// The state of one run. Each run begins with a new one.
struct ScriptRun {
  const Environment* environment = nullptr;  // null between runs, when no limit applies
  uint64_t steps_max = 0;
  size_t bytes_max = 0;
  uint32_t database = 0;
  bool read_only = false;

  uint64_t steps = 0;
  lua_State* thread = nullptr;  // the main one, or the coroutine that runs
  size_t largest_bytes = 1;     // of any string or other block
  bool allocations_must_succeed = false;
  bool resp3 = false;
  bool has_written = false;
  std::optional<uint64_t> random_state{};  // set by math.randomseed
  bool json_settings_changed = false;
  // The most generous settings that cjson.encode_sparse_array has had.
  double json_sparse_ratio = 2;
  double json_sparse_safe = 10;
  std::string error_place{};
};

// It outlives its Lua state, whose allocator points to it.
struct LuaContext {
  size_t bytes = 0;
  ScriptRun run;
};

[[nodiscard]] lua_State* NewLuaState(LuaContext* context);
[[nodiscard]] LuaContext& ContextOf(lua_State* lua);
[[nodiscard]] inline ScriptRun& RunOf(lua_State* lua) { return ContextOf(lua).run; }
// Makes `lua` the running thread, and sets its hook.
void CountInstructions(lua_State* lua);

// Counts steps. It stops the run if they are used up, or if the records have failed. A function
// that catches errors must call it afterwards, so that the script cannot go on.
void Charge(lua_State* lua, uint64_t steps);
// Stops the run unless it may use so many more bytes.
void RequireMemory(lua_State* lua, size_t bytes);
// Stops and undoes the run. Its reply is `error`.
void StopAtLimit(lua_State* lua, const std::string& error);

// A growing string on the C++ stack, which counts towards the limits of the run.
class CountedBuffer {
 public:
  explicit CountedBuffer(lua_State* lua) : lua_(lua) {}
  CountedBuffer(const CountedBuffer&) = delete;
  CountedBuffer& operator=(const CountedBuffer&) = delete;
  ~CountedBuffer() { ContextOf(lua_).bytes -= bytes_.size(); }

  void Append(std::string_view bytes);
  // The interface that msgpack::packer needs.
  void write(const char* data, size_t size) { Append({data, size}); }
  [[nodiscard]] std::string_view view() const { return bytes_; }

 private:
  lua_State* lua_;
  std::string bytes_;
};

// Converts a number in place, and raises an error for other types. A zero byte follows the view.
[[nodiscard]] std::string_view StringAt(lua_State* lua, int index);
// Returns 0 if the value is no string.
[[nodiscard]] size_t StringBytesAt(lua_State* lua, int index);
void PushString(lua_State* lua, std::string_view bytes);
// Pushes a field of a table without calling metamethods, and returns its type.
int PushRawField(lua_State* lua, int table, const char* name);
// Truncates. A number out of range becomes the lowest integer, as in Redis on x86.
[[nodiscard]] int64_t TruncateNumber(double number);

// Sets functions in the table on top of the stack. Each may pass its own stack frame to the C
// function that it replaces, through CallReplaced; errors then still have the right name and line.
void SetFunctions(lua_State* lua, std::initializer_list<luaL_Reg> functions);
int CallReplaced(lua_State* lua);

}  // namespace quorate::redis::scripts

#endif  // SERVER_REDIS_SCRIPTS_LUA_CONTEXT_H_
