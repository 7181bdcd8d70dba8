#include <algorithm>
#include <cmath>

#include "server/redis/scripts/libraries.h"

namespace quorate::redis::scripts {

extern "C" {
#include "lua5.1/lua-cjson.h"
}

namespace {

// cjson takes its buffers from malloc, and leaks them if Lua runs out of memory. So its callers
// check an upper bound first, and then no allocation is refused.
int CallJson(lua_State* lua) {
  struct Exemption {
    ~Exemption() { run.allocations_must_succeed = false; }
    ScriptRun& run;
  };
  {
    const Exemption exemption{RunOf(lua)};
    exemption.run.allocations_must_succeed = true;
    CallReplaced(lua);
  }
  Charge(lua, 0);
  return 1;
}

// Adds an upper bound of the encoded size of the value on top of the stack.
void MeasureJson(lua_State* lua, int depth, size_t& bytes) {
  constexpr size_t kScalarBytes = 24;
  const int type = lua_type(lua, -1);
  Charge(lua, (type == LUA_TNUMBER ? 30 : 8) + StringBytesAt(lua, -1) / kParsedBytesPerStep);
  bytes += kScalarBytes;
  if (type == LUA_TSTRING) {
    for (const unsigned char c : StringAt(lua, -1)) {
      bytes += c < ' ' || c == 0x7F ? 6 : 1 + (c == '"' || c == '\\' || c == '/');
    }
  } else if (type == LUA_TTABLE) {
    if (depth > kNestingMax || lua_checkstack(lua, 4) == 0) {
      luaL_error(lua, "Cannot serialise, excessive nesting (%d)", depth);
    }
    double entries = 0;
    double highest = 0;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; ++entries) {
      MeasureJson(lua, depth + 1, bytes);
      lua_pop(lua, 1);
      if (lua_type(lua, -1) == LUA_TNUMBER) {
        highest = std::max(highest, lua_tonumber(lua, -1));
        bytes += kScalarBytes;
      } else {
        MeasureJson(lua, depth + 1, bytes);
      }
    }
    // Each hole in an array becomes "null,".
    const ScriptRun& run = RunOf(lua);
    const auto length = static_cast<size_t>(std::min(
        {highest, 0x1p31, std::max(entries * run.json_sparse_ratio, run.json_sparse_safe)}));
    bytes += 5 * length;
    Charge(lua, length);
  }
  RequireMemory(lua, 2 * bytes);
}

int EncodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  size_t bytes = 0;
  MeasureJson(lua, 1, bytes);
  return CallJson(lua);
}

int DecodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const std::string_view text = StringAt(lua, 1);
  size_t tables_and_fields = 0;
  size_t elements = 0;
  for (const char c : text) {
    tables_and_fields += c == '[' || c == '{' || c == ':';
    elements += c == ',';
  }
  Charge(lua, 20 + text.size() / 2 + 8 * elements);
  RequireMemory(lua, 2 * text.size() + 96 * tables_and_fields + 64 * elements);
  return CallJson(lua);
}

int ConfigureJson(lua_State* lua) {
  RunOf(lua).json_settings_changed = true;
  Charge(lua, 30);
  return CallReplaced(lua);
}

int ConfigureSparseArrays(lua_State* lua) {
  ScriptRun& run = RunOf(lua);
  const int ratio = luaL_optint(lua, 2, 1);
  run.json_sparse_ratio = std::max<double>(run.json_sparse_ratio, ratio == 0 ? 0x1p31 : ratio);
  run.json_sparse_safe = std::max<double>(run.json_sparse_safe, luaL_optint(lua, 3, 0));
  return ConfigureJson(lua);
}

// No limit would count a buffer that cjson keeps.
int KeepNoBuffer(lua_State* lua) {
  lua_settop(lua, 0);
  lua_pushboolean(lua, 0);
  return CallReplaced(lua);
}

int NewJsonLibrary(lua_State* lua) {
  PushJsonLibrary(lua);
  return 1;
}

}  // namespace

void PushJsonLibrary(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  SetFunctions(lua, {{"decode", DecodeJson},
                     {"decode_invalid_numbers", ConfigureJson},
                     {"decode_max_depth", ConfigureJson},
                     {"encode", EncodeJson},
                     {"encode_invalid_numbers", ConfigureJson},
                     {"encode_keep_buffer", KeepNoBuffer},
                     {"encode_max_depth", ConfigureJson},
                     {"encode_number_precision", ConfigureJson},
                     {"encode_sparse_array", ConfigureSparseArrays},
                     {"new", NewJsonLibrary}});
  lua_getfield(lua, -1, "encode_keep_buffer");
  lua_call(lua, 0, 0);
}

}  // namespace quorate::redis::scripts
