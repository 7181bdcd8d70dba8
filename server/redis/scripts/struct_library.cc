#include <algorithm>
#include <bit>
#include <charconv>

#include "absl/strings/ascii.h"
#include "server/redis/scripts/libraries.h"

namespace quorate::redis::scripts {
namespace {

// Reads the format in argument 1, one field at a time, during one call of the library.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(StringAt(lua, 1)) {
    Charge(lua, 10 + 4 * rest_.size());
  }

  // Returns false at the end.
  bool Next() {
    while (!rest_.empty()) {
      code_ = rest_.front();
      rest_.remove_prefix(1);
      if (code_ == '<' || code_ == '>') {
        big_endian_ = code_ == '>';
      } else if (code_ == '!') {
        alignment_ = TakeNumber(8);
        if (!std::has_single_bit(alignment_)) {
          luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
        }
      } else if (code_ != ' ') {
        size_ = TakeSize();
        return true;
      }
    }
    return false;
  }

  [[nodiscard]] char code() const { return code_; }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool is_string() const { return code_ == 'c' || code_ == 's'; }
  [[nodiscard]] size_t PaddingAt(size_t offset) const {
    const size_t unit = is_string() ? 1 : std::clamp<size_t>(size_, 1, alignment_);
    return (unit - (offset & (unit - 1))) & (unit - 1);
  }

  [[nodiscard]] std::string Encode(double number) const {
    uint64_t bits = number >= 0 && number < 0x1p64 ? static_cast<uint64_t>(number)
                                                   : static_cast<uint64_t>(TruncateNumber(number));
    if (code_ == 'f') {
      bits = std::bit_cast<uint32_t>(static_cast<float>(number));
    } else if (code_ == 'd') {
      bits = std::bit_cast<uint64_t>(number);
    }
    std::string bytes(size_, '\0');
    for (size_t i = 0; i < size_; ++i, bits >>= 8) {
      bytes[big_endian_ ? size_ - 1 - i : i] = static_cast<char>(bits);
    }
    return bytes;
  }

  [[nodiscard]] double Decode(std::string_view bytes) const {
    uint64_t bits = 0;
    for (size_t i = 0; i < size_; ++i) {
      bits = bits << 8 | static_cast<uint8_t>(bytes[big_endian_ ? i : size_ - 1 - i]);
    }
    if (code_ == 'f') {
      return std::bit_cast<float>(static_cast<uint32_t>(bits));
    }
    if (code_ == 'd') {
      return std::bit_cast<double>(bits);
    }
    const size_t unused = 64 - 8 * std::clamp<size_t>(size_, 1, 8);
    return absl::ascii_isupper(code_)
               ? static_cast<double>(bits)
               : static_cast<double>(static_cast<int64_t>(bits << unused) >> unused);
  }

 private:
  int TakeNumber(int number) {
    if (!rest_.empty() && absl::ascii_isdigit(rest_.front())) {
      const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
      if (error != std::errc()) {
        luaL_error(lua_, "integral size overflow");
      }
      rest_.remove_prefix(end - rest_.data());
    }
    return number;
  }

  int TakeSize() {
    constexpr std::string_view kCodes = "sxbBhHfdlLT";
    constexpr int kSizes[] = {0, 1, 1, 1, 2, 2, 4, 8, 8, 8, 8};
    if (const size_t found = kCodes.find(code_); found != std::string_view::npos) {
      return kSizes[found];
    }
    if (code_ == 'c') {
      return TakeNumber(1);
    }
    luaL_argcheck(lua_, code_ == 'i' || code_ == 'I', 1,
                  lua_pushfstring(lua_, "invalid format option '%c'", code_));
    const int size = TakeNumber(4);
    return size <= 32 ? size
                      : luaL_error(lua_, "integral size %d is larger than limit of 32", size);
  }

  lua_State* lua_;
  std::string_view rest_;
  bool big_endian_ = std::endian::native == std::endian::big;
  size_t alignment_ = 1;
  char code_ = 0;
  size_t size_ = 0;  // 0 for a string of any length
};

int PackStruct(lua_State* lua) {
  CountedBuffer out(lua);
  int argument = 1;
  for (StructFormat format(lua); format.Next();) {
    out.Append(std::string(format.PaddingAt(out.view().size()), '\0'));
    if (format.is_string()) {
      const std::string_view text = StringAt(lua, ++argument);
      luaL_argcheck(lua, text.size() >= format.size(), argument, "string too short");
      out.Append(format.size() == 0 ? text : text.substr(0, format.size()));
      out.Append(std::string(format.code() == 's' ? 1 : 0, '\0'));
    } else {
      out.Append(format.Encode(format.code() == 'x' ? 0 : luaL_checknumber(lua, ++argument)));
    }
  }
  PushString(lua, out.view());
  return 1;
}

int UnpackStruct(lua_State* lua) {
  const std::string_view data = StringAt(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start > 0, 3, "offset must be 1 or greater");
  lua_settop(lua, 2);
  size_t offset = start - 1;
  for (StructFormat format(lua); format.Next();) {
    luaL_checkstack(lua, 2, "too many results");
    offset += format.PaddingAt(offset);
    size_t size = format.size();
    if (format.code() == 'c' && size == 0) {
      if (lua_gettop(lua) == 2 || lua_isnumber(lua, -1) == 0) {
        return luaL_error(lua, "format 'c0' needs a previous size");
      }
      size = TruncateNumber(lua_tonumber(lua, -1));
      lua_pop(lua, 1);
    }
    luaL_argcheck(lua, offset <= data.size() && size <= data.size() - offset, 2,
                  "data string too short");
    const std::string_view rest = data.substr(offset);
    if (format.code() == 's') {
      PushString(lua, rest.substr(0, rest.find('\0')));
      size = StringBytesAt(lua, -1) + 1;
      if (size > rest.size()) {
        return luaL_error(lua, "unfinished string in data");
      }
    } else if (format.code() == 'c') {
      PushString(lua, rest.substr(0, size));
    } else if (format.code() != 'x') {
      lua_pushnumber(lua, format.Decode(rest));
    }
    offset += size;
  }
  lua_pushnumber(lua, static_cast<double>(offset + 1));
  return lua_gettop(lua) - 2;
}

int SizeOfStruct(lua_State* lua) {
  size_t size = 0;
  for (StructFormat format(lua); format.Next();) {
    luaL_argcheck(lua, format.code() != 's', 1, "option 's' has no fixed size");
    luaL_argcheck(lua, format.code() != 'c' || format.size() > 0, 1,
                  "option 'c0' has no fixed size");
    size += format.PaddingAt(size) + format.size();
  }
  lua_pushnumber(lua, static_cast<double>(size));
  return 1;
}

}  // namespace

void PushStructLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(lua, {{"pack", PackStruct}, {"size", SizeOfStruct}, {"unpack", UnpackStruct}});
}

}  // namespace quorate::redis::scripts
