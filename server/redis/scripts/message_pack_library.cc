#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

#include "msgpack/null_visitor.hpp"
#include "msgpack/pack.hpp"
#include "msgpack/unpack.hpp"
#include "server/redis/scripts/libraries.h"

namespace quorate::redis::scripts {
namespace {

using MessagePacker = msgpack::packer<CountedBuffer>;

// As in Redis, a deeper table becomes nil.
constexpr int kPackedDepthMax = 16;

void PackValue(lua_State* lua, int depth, MessagePacker& packer);

void PackNumber(double number, MessagePacker& packer) {
  if (static_cast<double>(TruncateNumber(number)) == number) {
    packer.pack_int64(TruncateNumber(number));
  } else if (static_cast<float>(number) == number) {
    packer.pack_float(static_cast<float>(number));
  } else {
    packer.pack_double(number);
  }
}

void PackTable(lua_State* lua, int depth, MessagePacker& packer) {
  luaL_checkstack(lua, 4, "in cmsgpack.pack");
  int entries = 0;
  double highest = 0;
  bool only_indexes = true;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    only_indexes = only_indexes && key >= 1 && key == std::floor(key);
    highest = std::max(highest, key);
    ++entries;
  }
  if (only_indexes && highest == entries) {
    packer.pack_array(entries);
    for (int i = 1; i <= entries; ++i) {
      lua_rawgeti(lua, -1, i);
      PackValue(lua, depth + 1, packer);
    }
    return;
  }
  packer.pack_map(entries);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PackValue(lua, depth + 1, packer);
    PackValue(lua, depth + 1, packer);
  }
}

// Pops the value.
void PackValue(lua_State* lua, int depth, MessagePacker& packer) {
  Charge(lua, 6);
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    const std::string_view text = StringAt(lua, -1);
    packer.pack_str(text.size()).pack_str_body(text.data(), text.size());
  } else if (type == LUA_TNUMBER) {
    PackNumber(lua_tonumber(lua, -1), packer);
  } else if (type == LUA_TBOOLEAN) {
    lua_toboolean(lua, -1) != 0 ? packer.pack_true() : packer.pack_false();
  } else if (type == LUA_TTABLE && depth < kPackedDepthMax) {
    PackTable(lua, depth, packer);
  } else {
    packer.pack_nil();
  }
  lua_pop(lua, 1);
}

int PackMessages(lua_State* lua) {
  const int count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  CountedBuffer buffer(lua);
  MessagePacker packer(buffer);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    PackValue(lua, 0, packer);
  }
  PushString(lua, buffer.view());
  return 1;
}

// Builds what msgpack::parse reads on Lua's stack. It allocates nothing for announced lengths.
class MessageVisitor : public msgpack::null_visitor {
 public:
  explicit MessageVisitor(lua_State* lua) : lua_(lua) {}

  bool visit_nil() {
    lua_pushnil(lua_);
    return Pushed();
  }
  bool visit_boolean(bool value) {
    lua_pushboolean(lua_, value);
    return Pushed();
  }
  bool visit_positive_integer(uint64_t value) { return visit_float64(static_cast<double>(value)); }
  bool visit_negative_integer(int64_t value) { return visit_float64(static_cast<double>(value)); }
  bool visit_float32(float value) { return visit_float64(value); }
  bool visit_float64(double value) {
    lua_pushnumber(lua_, value);
    return Pushed();
  }
  bool visit_str(const char* data, uint32_t size) {
    PushString(lua_, {data, size});
    return Pushed();
  }
  bool visit_bin(const char* data, uint32_t size) { return visit_str(data, size); }
  bool visit_ext(const char*, uint32_t) { return false; }
  bool start_array(uint32_t) {
    lengths_.push_back(0);
    return start_map(0);
  }
  bool end_array_item() {
    lua_rawseti(lua_, -2, ++lengths_.back());
    return true;
  }
  bool end_array() {
    lengths_.pop_back();
    return true;
  }
  bool start_map(uint32_t) {
    lua_newtable(lua_);
    return Pushed();
  }
  bool end_map_value() {
    lua_rawset(lua_, -3);
    return true;
  }
  void insufficient_bytes(size_t, size_t) { luaL_error(lua_, "Missing bytes in input."); }

 private:
  // The size of Lua's stack also limits the nesting.
  bool Pushed() {
    Charge(lua_, 5);
    luaL_checkstack(lua_, 2,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    return true;
  }

  lua_State* lua_;
  std::vector<int> lengths_;  // of the open arrays
};

// Returns the next offset or -1, and then the values. If `limit` and `start` are both 0, it returns
// all values and no offset.
int UnpackMessages(lua_State* lua, int limit, int start) {
  const std::string_view bytes = StringAt(lua, 1);
  const int size = static_cast<int>(bytes.size());
  if (start < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", start,
                      limit);
  }
  if (start > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.", start, size);
  }
  lua_settop(lua, 1);
  const bool all = limit == 0 && start == 0;
  size_t offset = start;
  MessageVisitor visitor(lua);
  for (int i = 0; offset < bytes.size() && (all || i < limit); ++i) {
    if (!msgpack::parse(bytes.data(), bytes.size(), offset, visitor)) {
      return luaL_error(lua, "Bad data format in input.");
    }
  }
  if (!all) {
    lua_pushinteger(lua, offset == bytes.size() ? -1 : static_cast<int>(offset));
    lua_insert(lua, 2);
  }
  return lua_gettop(lua) - 1;
}

int UnpackAllMessages(lua_State* lua) { return UnpackMessages(lua, 0, 0); }
int UnpackOneMessage(lua_State* lua) { return UnpackMessages(lua, 1, luaL_optint(lua, 2, 0)); }
int UnpackSomeMessages(lua_State* lua) {
  return UnpackMessages(lua, luaL_checkint(lua, 2), luaL_optint(lua, 3, 0));
}

}  // namespace

void PushMessagePackLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(lua, {{"pack", PackMessages},
                     {"unpack", UnpackAllMessages},
                     {"unpack_limit", UnpackSomeMessages},
                     {"unpack_one", UnpackOneMessage}});
}

}  // namespace quorate::redis::scripts
