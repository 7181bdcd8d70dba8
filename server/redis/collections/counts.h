// Parsers for the counts that several types of collection take.
#ifndef SERVER_REDIS_COLLECTIONS_COUNTS_H_
#define SERVER_REDIS_COLLECTIONS_COUNTS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/status_macros.h"
#include "server/redis/arguments.h"

namespace quorate::redis {

// Returns `error` for anything but an integer of at least `least`.
inline absl::StatusOr<uint64_t> ParseCount(
    std::string_view text, int64_t least = 0,
    const char* error = "ERR value is out of range, must be positive") {
  const int64_t count = ParseInteger(text).value_or(-1);
  if (count < least) {
    return CommandError(error);
  }
  return static_cast<uint64_t>(count);
}

// The arguments of LMPOP and ZMPOP.
struct MultiPop {
  Arguments keys;
  bool from_back = false;
  uint64_t count = 1;
};
// `words` begin with the number of keys. `front` and `back` are the keywords for the two ends.
inline absl::StatusOr<MultiPop> ParseMultiPop(Arguments words, std::string_view front,
                                              std::string_view back) {
  ASSIGN_OR_RETURN(const uint64_t keys,
                   ParseCount(words[0], 1, "ERR numkeys should be greater than 0"));
  if (keys + 1 >= words.size() ||
      (!IsKeyword(words[keys + 1], front) && !IsKeyword(words[keys + 1], back))) {
    return SyntaxError();
  }
  MultiPop pop{.keys = words.subspan(1, keys), .from_back = IsKeyword(words[keys + 1], back)};
  words = words.subspan(keys + 2);
  if (words.size() >= 2 && IsKeyword(words[0], "count")) {
    ASSIGN_OR_RETURN(pop.count, ParseCount(words[1], 1, "ERR count should be greater than 0"));
    words = words.subspan(2);
  }
  if (!words.empty()) {
    return SyntaxError();
  }
  return pop;
}

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_COUNTS_H_
