#include "server/redis/scripts/conversion.h"

#include <algorithm>
#include <charconv>

#include "fmt/format.h"

namespace quorate::redis::scripts {
namespace {

template <typename Number>
Number NumberInReply(std::string_view line) {
  Number number = 0;
  std::from_chars(line.data(), line.data() + line.size(), number);
  return number;
}

void PushCollection(lua_State* lua, char type, int size, std::string_view& encoded) {
  lua_createtable(lua, type == '*' ? size : 0, 0);
  for (int i = 1; i <= size; ++i) {
    if (type == '*') {
      lua_pushinteger(lua, i);
    } else {
      PushReply(lua, encoded);
    }
    if (type == '~') {
      lua_pushboolean(lua, 1);
    } else {
      PushReply(lua, encoded);
    }
    lua_rawset(lua, -3);
  }
  if (type != '*') {
    WrapInTable(lua, type == '~' ? "set" : "map");
  }
}

void PushSizedReply(lua_State* lua, char type, int size, std::string_view& encoded) {
  if (size < 0) {
    lua_pushboolean(lua, 0);
  } else if (type == '$') {
    PushString(lua, encoded.substr(0, size));
    encoded.remove_prefix(size + 2);
  } else if (type == '=') {
    PushString(lua, encoded.substr(4, size - 4));
    WrapInTable(lua, "string");
    PushString(lua, encoded.substr(0, 3));
    lua_setfield(lua, -2, "format");
    WrapInTable(lua, "verbatim_string");
    encoded.remove_prefix(size + 2);
  } else {
    PushCollection(lua, type, size, encoded);
  }
}

// Writes the result of one run, within the limits of size and nesting.
class ResultWriter {
 public:
  ResultWriter(lua_State* lua, ReplyWriter& reply)
      : lua_(lua), reply_(reply), size_max_(reply.size() + kReplyBytesMax) {}

  void Pop(int depth) {
    const int top = lua_gettop(lua_);
    const int type = lua_type(lua_, top);
    Charge(lua_, type == LUA_TTABLE ? 30 : 5);
    if (depth > kNestingMax || lua_checkstack(lua_, 6) == 0) {
      reply_.Error("ERR reached lua stack limit");
    } else if (type == LUA_TSTRING) {
      reply_.Bulk(Text());
    } else if (type == LUA_TNUMBER) {
      reply_.Integer(TruncateNumber(lua_tonumber(lua_, top)));
    } else if (type == LUA_TTABLE) {
      WriteTable(top, depth + 1);
    } else if (type == LUA_TBOOLEAN && RunOf(lua_).resp3) {
      reply_.Boolean(lua_toboolean(lua_, top) != 0);
    } else if (type == LUA_TBOOLEAN && lua_toboolean(lua_, top) != 0) {
      reply_.Integer(1);
    } else {
      reply_.Null();
    }
    RequireRoom(0);
    lua_settop(lua_, top - 1);
  }

 private:
  void RequireRoom(size_t bytes) {
    if (reply_.size() + bytes > size_max_) {
      StopAtLimit(lua_,
                  fmt::format("ERR script exceeded the limit of {} MiB for a reply, and was undone",
                              kReplyBytesMax >> 20));
    }
  }

  std::string_view Text() {
    RequireRoom(StringBytesAt(lua_, -1));
    return StringAt(lua_, -1);
  }

  // Pushes the field only if it has this type.
  bool Has(int table, const char* name, int type) {
    const bool found = PushRawField(lua_, table, name) == type;
    lua_pop(lua_, found ? 0 : 1);
    return found;
  }

  void WriteTable(int table, int depth) {
    if (Has(table, "err", LUA_TSTRING)) {
      reply_.Error(Text().data());  // As in Redis, a zero byte ends these two.
    } else if (Has(table, "ok", LUA_TSTRING)) {
      reply_.Simple(Text().data());
    } else if (Has(table, "double", LUA_TNUMBER)) {
      reply_.Double(lua_tonumber(lua_, -1));
    } else if (Has(table, "big_number", LUA_TSTRING)) {
      std::string digits(Text());
      std::replace_if(
          digits.begin(), digits.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
      reply_.BigNumber(digits);
    } else if (Has(table, "verbatim_string", LUA_TTABLE) && Has(-1, "format", LUA_TSTRING) &&
               Has(-2, "string", LUA_TSTRING)) {
      std::string format(StringAt(lua_, -2).substr(0, 3));
      format.resize(3, ' ');
      reply_.Verbatim(Text(), format);
    } else if (Has(table, "map", LUA_TTABLE)) {
      WriteEntries(/*with_values=*/true, depth);
    } else if (Has(table, "set", LUA_TTABLE)) {
      WriteEntries(/*with_values=*/false, depth);
    } else {
      int size = 0;
      for (lua_rawgeti(lua_, table, 1); !lua_isnil(lua_, -1); lua_rawgeti(lua_, table, size + 1)) {
        lua_pop(lua_, 1);
        ++size;
      }
      Charge(lua_, size);
      reply_.Array(size);
      WriteElements(table, size, depth);
    }
  }

  // It copies the entries first, since a weak table could lose some after they were counted.
  void WriteEntries(bool with_values, int depth) {
    lua_newtable(lua_);
    const int copy = lua_gettop(lua_);
    int size = 0;
    for (lua_pushnil(lua_); lua_next(lua_, copy - 1) != 0; lua_settop(lua_, copy + 1)) {
      lua_pushvalue(lua_, -2);
      lua_rawseti(lua_, copy, ++size);
      if (with_values) {
        lua_rawseti(lua_, copy, ++size);
      }
    }
    with_values ? reply_.Map(size / 2) : reply_.Set(size);
    WriteElements(copy, size, depth);
  }

  void WriteElements(int table, int size, int depth) {
    for (int i = 1; i <= size; ++i) {
      lua_rawgeti(lua_, table, i);
      Pop(depth);
    }
  }

  lua_State* lua_;
  ReplyWriter& reply_;
  size_t size_max_;
};

}  // namespace

void PushReply(lua_State* lua, std::string_view& encoded) {
  Charge(lua, 8);
  luaL_checkstack(lua, 4, "in the reply to a command");
  const char type = encoded.front();
  const std::string_view line = encoded.substr(1, encoded.find('\r') - 1);
  encoded.remove_prefix(line.size() + 3);
  switch (type) {
    case '+':
    case '(':
      PushString(lua, line);
      return WrapInTable(lua, type == '+' ? "ok" : "big_number");
    case '-':
      return PushErrorTable(lua, line);
    case ':':
      return lua_pushnumber(lua, static_cast<double>(NumberInReply<int64_t>(line)));
    case ',':
      lua_pushnumber(lua, NumberInReply<double>(line));
      return WrapInTable(lua, "double");
    case '#':
      return lua_pushboolean(lua, line == "t");
    case '_':
      return lua_pushnil(lua);
    default:
      return PushSizedReply(lua, type, NumberInReply<int>(line), encoded);
  }
}

void PushErrorTable(lua_State* lua, std::string_view text) {
  lua_pushstring(lua, text.contains(' ') ? "" : "ERR ");
  PushString(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  lua_concat(lua, 2);
  WrapInTable(lua, "err");
}

void WrapInTable(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

void PopReply(lua_State* lua, ReplyWriter& reply) { ResultWriter(lua, reply).Pop(0); }

}  // namespace quorate::redis::scripts
