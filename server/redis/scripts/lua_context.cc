#include "server/redis/scripts/lua_context.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <new>

#include "common/check.h"
#include "fmt/format.h"

namespace quorate::redis::scripts {
namespace {

constexpr uint64_t kStepsPerAllocation = 25;
// An instruction that compares or joins long strings is slow, and Lua does not tell us. So a run
// also ends when its caller has gone. The larger its strings, the more often the hook checks that.
constexpr size_t kBytesPerHook = size_t{32} << 20;
constexpr size_t kStepsPerHookMin = 8;

std::string MemoryLimitError() {
  return fmt::format("ERR script exceeded the limit of {} MiB of memory, and was undone",
                     kRunBytesMax >> 20);
}

bool CountSteps(ScriptRun& run, uint64_t steps) {
  Records& records = *run.environment->records;
  if (run.steps % kStepsPerHook + steps >= kStepsPerHook) {
    records.CheckCaller();
  }
  run.steps += steps;
  if (run.steps > run.steps_max) {
    records.ExceedLimit(
        fmt::format("ERR script exceeded the limit of {} steps, and was undone", run.steps_max));
  }
  return records.status().ok();
}

void NoteBlock(ScriptRun& run, size_t bytes) {
  if (bytes > run.largest_bytes) {
    run.largest_bytes = bytes;
    if (run.thread != nullptr) {
      CountInstructions(run.thread);
    }
  }
}

bool MayAllocate(LuaContext& context, size_t bytes) {
  ScriptRun& run = context.run;
  if (run.environment == nullptr) {
    return true;
  }
  NoteBlock(run, bytes);
  if (bytes > kRunBytesMax || context.bytes + bytes > run.bytes_max) {
    run.environment->records->ExceedLimit(MemoryLimitError());
  }
  return CountSteps(run, kStepsPerAllocation + bytes / kCopiedBytesPerStep) ||
         run.allocations_must_succeed;
}

void* AllocateForLua(void* data, void* block, size_t old_bytes, size_t new_bytes) {
  LuaContext& context = *static_cast<LuaContext*>(data);
  if (new_bytes == 0) {
    std::free(block);
    context.bytes -= old_bytes;
    return nullptr;
  }
  if (new_bytes > old_bytes && !MayAllocate(context, new_bytes - old_bytes)) {
    return nullptr;
  }
  void* moved = std::realloc(block, new_bytes);
  if (moved != nullptr) {
    context.bytes = context.bytes - old_bytes + new_bytes;
  }
  return moved;
}

void OnInstructions(lua_State* lua, lua_Debug*) {
  RunOf(lua).environment->records->CheckCaller();
  Charge(lua, lua_gethookcount(lua));
}

// Lua would end the process after an error in a coroutine that is not running, as when the stack
// for its arguments cannot grow. The nearest protected call catches this exception instead.
int OnUnprotectedError(lua_State*) { throw std::bad_alloc(); }

}  // namespace

lua_State* NewLuaState(LuaContext* context) {
  lua_State* lua = lua_newstate(AllocateForLua, context);
  QUORATE_CHECK(lua != nullptr);
  lua_atpanic(lua, OnUnprotectedError);
  return lua;
}

LuaContext& ContextOf(lua_State* lua) {
  void* context = nullptr;
  lua_getallocf(lua, &context);
  return *static_cast<LuaContext*>(context);
}

void CountInstructions(lua_State* lua) {
  ScriptRun& run = RunOf(lua);
  run.thread = lua;
  const auto count = static_cast<int>(
      std::clamp<size_t>(kBytesPerHook / run.largest_bytes, kStepsPerHookMin, kStepsPerHook));
  // Setting a hook restarts its count.
  if (count != lua_gethookcount(lua)) {
    lua_sethook(lua, OnInstructions, LUA_MASKCOUNT, count);
  }
}

void Charge(lua_State* lua, uint64_t steps) {
  if (!CountSteps(RunOf(lua), steps)) {
    // The allocator refuses this, which raises a memory error. Any other error would call the
    // handler of an xpcall, and within a hook nothing would count that handler's instructions.
    lua_newuserdata(lua, 1);
  }
}

void RequireMemory(lua_State* lua, size_t bytes) {
  const LuaContext& context = ContextOf(lua);
  if (context.bytes + bytes > context.run.bytes_max) {
    StopAtLimit(lua, MemoryLimitError());
  }
}

void StopAtLimit(lua_State* lua, const std::string& error) {
  RunOf(lua).environment->records->ExceedLimit(error);
  Charge(lua, 0);
}

void CountedBuffer::Append(std::string_view bytes) {
  RequireMemory(lua_, bytes.size());
  Charge(lua_, 2 + bytes.size() / kCopiedBytesPerStep);
  bytes_.append(bytes);
  ContextOf(lua_).bytes += bytes.size();
}

std::string_view StringAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* data = luaL_checklstring(lua, index, &size);
  return {data, size};
}

size_t StringBytesAt(lua_State* lua, int index) {
  return lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0;
}

void PushString(lua_State* lua, std::string_view bytes) {
  // The allocator does not see a string that Lua already has.
  NoteBlock(RunOf(lua), bytes.size());
  Charge(lua, 2 + bytes.size() / kCopiedBytesPerStep);
  lua_pushlstring(lua, bytes.empty() ? "" : bytes.data(), bytes.size());
}

int PushRawField(lua_State* lua, int table, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, table < 0 ? table - 1 : table);
  return lua_type(lua, -1);
}

int64_t TruncateNumber(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number)
                                              : std::numeric_limits<int64_t>::min();
}

void SetFunctions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    // The replaced function finds its own upvalue in the first place, and we find it in the second.
    lua_getfield(lua, -1, function.name);
    if (lua_getupvalue(lua, -1, 1) == nullptr) {
      lua_pushnil(lua);
    }
    lua_insert(lua, -2);
    lua_pushcclosure(lua, function.func, 2);
    lua_setfield(lua, -2, function.name);
  }
}

int CallReplaced(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(2))(lua); }

}  // namespace quorate::redis::scripts
