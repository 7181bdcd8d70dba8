#include <algorithm>
#include <cstring>

#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "fmt/format.h"
#include "server/redis/scripts/libraries.h"

namespace quorate::redis::scripts {
namespace {

constexpr size_t kNoMatch = std::string_view::npos;

// Tests `c` against the character after a '%'.
bool IsInClass(unsigned char c, unsigned char name) {
  const bool wanted = absl::ascii_islower(name);
  switch (absl::ascii_tolower(name)) {
    case 'a':
      return absl::ascii_isalpha(c) == wanted;
    case 'c':
      return absl::ascii_iscntrl(c) == wanted;
    case 'd':
      return absl::ascii_isdigit(c) == wanted;
    case 'l':
      return absl::ascii_islower(c) == wanted;
    case 'p':
      return absl::ascii_ispunct(c) == wanted;
    case 's':
      return absl::ascii_isspace(c) == wanted;
    case 'u':
      return absl::ascii_isupper(c) == wanted;
    case 'w':
      return absl::ascii_isalnum(c) == wanted;
    case 'x':
      return absl::ascii_isxdigit(c) == wanted;
    case 'z':
      return (c == 0) == wanted;
    default:
      return c == name;
  }
}

// `item` is a character, a dot, a class such as "%a", or a set in brackets.
bool FitsItem(unsigned char c, std::string_view item) {
  const auto at = [item](size_t i) { return static_cast<unsigned char>(item[i]); };
  if (item[0] != '[') {
    return item[0] == '%' ? IsInClass(c, at(1)) : item[0] == '.' || at(0) == c;
  }
  const bool negated = item[1] == '^';
  bool found = false;
  for (size_t i = negated ? 2 : 1; i + 1 < item.size() && !found; ++i) {
    if (item[i] == '%') {
      found = IsInClass(c, at(++i));
    } else if (item[i + 1] == '-' && i + 3 < item.size()) {
      found = at(i) <= c && c <= at(i + 2);
      i += 2;
    } else {
      found = at(i) == c;
    }
  }
  return found != negated;
}

// Matches patterns (Lua 5.1 Reference Manual, section 5.4.1) during one call of the library. Lua's
// own matcher recurses without a limit, and no hook can stop it.
class PatternMatcher {
 public:
  // As in Lua 5.1, a zero byte ends the pattern.
  PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern, bool may_anchor)
      : lua_(lua),
        text_(text),
        pattern_(pattern.substr(0, pattern.find('\0'))),
        anchored_(may_anchor && pattern.starts_with('^')) {
    Charge(lua, 10 + pattern.size() / kCopiedBytesPerStep);
  }

  // Finds the first match that begins at `from` or later.
  bool Search(size_t from) {
    for (begin_ = from; begin_ <= text_.size(); ++begin_) {
      captures_.clear();
      end_ = Match(begin_, pattern_.substr(anchored_ ? 1 : 0), 0);
      if (end_ != kNoMatch || anchored_) {
        return end_ != kNoMatch;
      }
    }
    return false;
  }

  [[nodiscard]] bool anchored() const { return anchored_; }
  [[nodiscard]] bool has_captures() const { return !captures_.empty(); }
  [[nodiscard]] size_t begin() const { return begin_; }
  [[nodiscard]] size_t end() const { return end_; }
  [[nodiscard]] size_t next() const { return std::max(end_, begin_ + 1); }
  [[nodiscard]] std::string_view whole() const { return text_.substr(begin_, end_ - begin_); }

  // A pattern without captures captures the whole match.
  void PushCapture(size_t index) const {
    if (index == 0 && captures_.empty()) {
      PushString(lua_, whole());
    } else if (index >= captures_.size()) {
      luaL_error(lua_, "invalid capture index");
    } else if (captures_[index].size == kOpen) {
      luaL_error(lua_, "unfinished capture");
    } else if (captures_[index].size == kPosition) {
      lua_pushinteger(lua_, static_cast<lua_Integer>(captures_[index].begin + 1));
    } else {
      PushString(lua_, text_.substr(captures_[index].begin, captures_[index].size));
    }
  }

  [[nodiscard]] int PushCaptures() const {
    const int count = std::max(static_cast<int>(captures_.size()), 1);
    luaL_checkstack(lua_, count, "too many captures");
    for (int i = 0; i < count; ++i) {
      PushCapture(i);
    }
    return count;
  }

 private:
  static constexpr size_t kOpen = kNoMatch;
  static constexpr size_t kPosition = kNoMatch - 1;
  struct Capture {
    size_t begin;
    size_t size;  // or kOpen or kPosition
  };

  // This and the other Match methods return the end of the match, or kNoMatch.
  size_t Match(size_t at, std::string_view rest, int depth) {
    if (depth > kNestingMax) {
      StopAtLimit(
          lua_, fmt::format(
                    "ERR script exceeded the limit of {} repetitions in a pattern, and was undone",
                    kNestingMax));
    }
    while (at != kNoMatch && !rest.empty()) {
      if (rest[0] == '(' || rest[0] == ')') {
        Charge(lua_, 1);
        return rest[0] == '(' ? MatchOpening(at, rest.substr(1), depth + 1)
                              : MatchClosing(at, rest.substr(1), depth + 1);
      }
      const std::string_view item = TakeItem(rest);
      if (item == "$" && rest.empty()) {
        return at == text_.size() ? at : kNoMatch;
      }
      if (item == "%b") {
        at = MatchBalanced(at, rest);
      } else if (item == "%f") {
        at = MatchFrontier(at, rest);
      } else if (item[0] == '%' && absl::ascii_isdigit(item[1])) {
        at = MatchEarlierCapture(at, item[1] - '1');
      } else if (!rest.empty() &&
                 (rest[0] == '*' || rest[0] == '+' || rest[0] == '-' || rest[0] == '?')) {
        return MatchRepeated(at, item, rest, depth + 1);
      } else {
        at = Fits(at, item) ? at + 1 : kNoMatch;
      }
    }
    return at;
  }

  std::string_view TakeItem(std::string_view& rest) const {
    size_t last = rest[0] == '%' ? 1 : 0;
    if (rest[0] == '[') {
      const size_t first = rest.starts_with("[^") ? 2 : 1;
      for (last = first; last < rest.size() && (last == first || rest[last] != ']');) {
        last += rest[last] == '%' ? 2 : 1;
      }
    }
    Charge(lua_, 1 + last / kParsedBytesPerStep);
    if (last >= rest.size()) {
      luaL_error(lua_, "malformed pattern (%s)", rest[0] == '[' ? "missing ']'" : "ends with '%'");
    }
    const std::string_view item = rest.substr(0, last + 1);
    rest.remove_prefix(item.size());
    return item;
  }

  [[nodiscard]] bool Fits(size_t at, std::string_view item) const {
    return at < text_.size() && FitsItem(text_[at], item);
  }

  // `rest` begins with the quantifier.
  size_t MatchRepeated(size_t at, std::string_view item, std::string_view rest, int depth) {
    const char quantifier = rest[0];
    rest.remove_prefix(1);
    size_t count = 0;
    for (;; ++count) {
      Charge(lua_, 1 + item.size() / (2 * kParsedBytesPerStep));
      if (quantifier == '-') {
        if (const size_t end = Match(at + count, rest, depth);
            end != kNoMatch || !Fits(at + count, item)) {
          return end;
        }
      } else if ((quantifier == '?' && count == 1) || !Fits(at + count, item)) {
        break;
      }
    }
    const size_t least = quantifier == '+' ? 1 : 0;
    size_t end = kNoMatch;
    for (++count; count > least && end == kNoMatch; --count) {
      end = Match(at + count - 1, rest, depth);
    }
    return end;
  }

  size_t MatchOpening(size_t at, std::string_view rest, int depth) {
    if (captures_.size() == LUA_MAXCAPTURES) {
      luaL_error(lua_, "too many captures");
    }
    const bool position = rest.starts_with(')');
    captures_.push_back({at, position ? kPosition : kOpen});
    const size_t end = Match(at, rest.substr(position ? 1 : 0), depth);
    if (end == kNoMatch) {
      captures_.pop_back();
    }
    return end;
  }

  size_t MatchClosing(size_t at, std::string_view rest, int depth) {
    for (size_t i = captures_.size(); i-- > 0;) {
      if (captures_[i].size == kOpen) {
        captures_[i].size = at - captures_[i].begin;
        const size_t end = Match(at, rest, depth);
        if (end == kNoMatch) {
          captures_[i].size = kOpen;
        }
        return end;
      }
    }
    return luaL_error(lua_, "invalid pattern capture");
  }

  size_t MatchBalanced(size_t at, std::string_view& rest) const {
    if (rest.size() < 2) {
      luaL_error(lua_, "unbalanced pattern");
    }
    const std::string_view pair = rest.substr(0, 2);
    rest.remove_prefix(2);
    if (!text_.substr(at).starts_with(pair[0])) {
      return kNoMatch;
    }
    int open = 1;
    size_t end = at + 1;
    for (; end < text_.size() && open > 0; ++end) {
      open += text_[end] == pair[1] ? -1 : text_[end] == pair[0];
    }
    Charge(lua_, (end - at) / kParsedBytesPerStep);
    return open == 0 ? end : kNoMatch;
  }

  size_t MatchFrontier(size_t at, std::string_view& rest) const {
    if (!rest.starts_with('[')) {
      luaL_error(lua_, "missing '[' after '%%f' in pattern");
    }
    const std::string_view set = TakeItem(rest);
    const char before = at == 0 ? '\0' : text_[at - 1];
    const char after = at == text_.size() ? '\0' : text_[at];
    return !FitsItem(before, set) && FitsItem(after, set) ? at : kNoMatch;
  }

  [[nodiscard]] size_t MatchEarlierCapture(size_t at, size_t index) const {
    if (index >= captures_.size() || captures_[index].size == kOpen) {
      luaL_error(lua_, "invalid capture index");
    }
    const Capture& capture = captures_[index];
    if (capture.size > text_.size() - at) {
      return kNoMatch;
    }
    Charge(lua_, capture.size / kCopiedBytesPerStep);
    return text_.substr(at).starts_with(text_.substr(capture.begin, capture.size))
               ? at + capture.size
               : kNoMatch;
  }

  lua_State* lua_;
  std::string_view text_;
  std::string_view pattern_;
  bool anchored_;
  size_t begin_ = 0;
  size_t end_ = 0;
  absl::InlinedVector<Capture, LUA_MAXCAPTURES> captures_;
};

size_t SearchStart(lua_State* lua, std::string_view text) {
  const auto size = static_cast<lua_Integer>(text.size());
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  return std::clamp<lua_Integer>(start < 0 ? size + start : start - 1, 0, size);
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int PushBounds(lua_State* lua, size_t begin, size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int FindPattern(lua_State* lua) {
  const std::string_view text = StringAt(lua, 1);
  const std::string_view pattern = StringAt(lua, 2);
  const size_t from = SearchStart(lua, text);
  if (lua_toboolean(lua, 4) != 0 || std::strpbrk(pattern.data(), "^$*+?.([%-") == nullptr) {
    // Unlike string_view::find, memmem takes linear time.
    const auto* found = static_cast<const char*>(
        memmem(text.data() + from, text.size() - from, pattern.data(), pattern.size()));
    const size_t at = found == nullptr ? text.size() : found - text.data();
    Charge(lua, 10 + (at - from + pattern.size()) / kParsedBytesPerStep);
    return found == nullptr ? PushNoMatch(lua) : PushBounds(lua, at, at + pattern.size());
  }
  PatternMatcher matcher(lua, text, pattern, /*may_anchor=*/true);
  if (!matcher.Search(from)) {
    return PushNoMatch(lua);
  }
  const int bounds = PushBounds(lua, matcher.begin(), matcher.end());
  return bounds + (matcher.has_captures() ? matcher.PushCaptures() : 0);
}

int MatchPattern(lua_State* lua) {
  const std::string_view text = StringAt(lua, 1);
  PatternMatcher matcher(lua, text, StringAt(lua, 2), /*may_anchor=*/true);
  return matcher.Search(SearchStart(lua, text)) ? matcher.PushCaptures() : PushNoMatch(lua);
}

// Its upvalues are the text, the pattern and the offset.
int NextMatch(lua_State* lua) {
  PatternMatcher matcher(lua, StringAt(lua, lua_upvalueindex(1)),
                         StringAt(lua, lua_upvalueindex(2)), /*may_anchor=*/false);
  if (!matcher.Search(lua_tointeger(lua, lua_upvalueindex(3)))) {
    return 0;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(matcher.next()));
  lua_replace(lua, lua_upvalueindex(3));
  return matcher.PushCaptures();
}

int IterateMatches(lua_State* lua) {
  luaL_checkstring(lua, 1);
  luaL_checkstring(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

void AppendTemplate(lua_State* lua, const PatternMatcher& matcher, CountedBuffer& out) {
  std::string_view rest = StringAt(lua, 3);
  for (size_t at = rest.find('%'); at != kNoMatch; at = rest.find('%')) {
    out.Append(rest.substr(0, at));
    const char escaped = at + 1 < rest.size() ? rest[at + 1] : '\0';
    rest.remove_prefix(std::min(at + 2, rest.size()));
    if (escaped >= '1' && escaped <= '9') {
      matcher.PushCapture(escaped - '1');
      out.Append(StringAt(lua, -1));
      lua_pop(lua, 1);
    } else {
      out.Append(escaped == '0' ? matcher.whole() : std::string_view(&escaped, 1));
    }
  }
  out.Append(rest);
}

void AppendReplacement(lua_State* lua, const PatternMatcher& matcher, CountedBuffer& out) {
  if (lua_isfunction(lua, 3)) {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.PushCaptures(), 1);
  } else if (lua_istable(lua, 3)) {
    matcher.PushCapture(0);
    lua_gettable(lua, 3);
  } else {
    AppendTemplate(lua, matcher, out);
    return;
  }
  const bool keep = lua_toboolean(lua, -1) == 0;
  if (!keep && lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  out.Append(keep ? matcher.whole() : StringAt(lua, -1));
  lua_pop(lua, 1);
}

int ReplaceMatches(lua_State* lua) {
  const std::string_view text = StringAt(lua, 1);
  PatternMatcher matcher(lua, text, StringAt(lua, 2), /*may_anchor=*/true);
  const int wanted = luaL_optint(lua, 4, text.size() + 1);
  const int limit = matcher.anchored() ? std::min(wanted, 1) : wanted;
  luaL_argcheck(lua, lua_isstring(lua, 3) || lua_isfunction(lua, 3) || lua_istable(lua, 3), 3,
                "string/function/table expected");
  CountedBuffer out(lua);
  size_t copied = 0;
  int count = 0;
  for (size_t from = 0; count < limit && matcher.Search(from); from = matcher.next(), ++count) {
    out.Append(text.substr(copied, matcher.begin() - copied));
    AppendReplacement(lua, matcher, out);
    copied = matcher.end();
  }
  out.Append(text.substr(copied));
  PushString(lua, out.view());
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void SetPatternFunctions(lua_State* lua) {
  SetFunctions(lua, {{"find", FindPattern},
                     {"gfind", IterateMatches},
                     {"gmatch", IterateMatches},
                     {"gsub", ReplaceMatches},
                     {"match", MatchPattern}});
}

}  // namespace quorate::redis::scripts
