#include "server/redis/glob.h"

#include <algorithm>
#include <cstddef>

namespace quorate::redis {
namespace {

// Consumes a class after its "[". A class that is not closed ends with the pattern.
bool TakeGlobClass(std::string_view* pattern, char byte) {
  std::string_view& rest = *pattern;
  const bool negated = rest.starts_with('^');
  rest.remove_prefix(negated ? 1 : 0);
  bool found = false;
  while (!rest.empty() && rest[0] != ']') {
    const bool escaped = rest.size() >= 2 && rest[0] == '\\';
    const size_t length = escaped ? 2 : rest.size() >= 3 && rest[1] == '-' ? 3 : 1;
    const uint8_t from = rest[escaped ? 1 : 0];
    const uint8_t to = rest[length - 1];
    const uint8_t wanted = byte;
    found |= std::min(from, to) <= wanted && wanted <= std::max(from, to);
    rest.remove_prefix(length);
  }
  rest.remove_prefix(rest.empty() ? 0 : 1);
  return found != negated;
}

// Consumes the part of a pattern that stands for one byte, and returns whether it matches.
bool TakeGlobElement(std::string_view* pattern, char byte) {
  const bool escaped = pattern->size() >= 2 && pattern->front() == '\\';
  const char first = (*pattern)[escaped ? 1 : 0];
  pattern->remove_prefix(escaped ? 2 : 1);
  if (!escaped && first == '[') {
    return TakeGlobClass(pattern, byte);
  }
  return first == byte || (!escaped && first == '?');
}

}  // namespace

bool GlobMatches(std::string_view pattern, std::string_view text, int64_t* steps_left) {
  // As in Redis, "**" does not match the empty text.
  if (pattern == "*" || text.empty()) {
    return pattern == "*" || pattern.empty();
  }
  int64_t unlimited = INT64_MAX;
  int64_t& steps = steps_left == nullptr ? unlimited : *steps_left;
  // After a mismatch only the last star takes more, since it can take whatever an earlier one
  // could.
  std::string_view pattern_after_star;
  std::string_view text_after_star;
  while (steps >= 0) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      pattern_after_star = pattern;
      text_after_star = text;
      --steps;
      continue;
    }
    if (text.empty()) {
      return pattern.empty();
    }
    const size_t before = pattern.size();
    const bool matches = !pattern.empty() && TakeGlobElement(&pattern, text[0]);
    steps -= static_cast<int64_t>(before - pattern.size());
    if (matches) {
      text.remove_prefix(1);
    } else if (text_after_star.empty()) {
      return false;
    } else {
      text_after_star.remove_prefix(1);
      text = text_after_star;
      pattern = pattern_after_star;
    }
  }
  return false;
}

}  // namespace quorate::redis
