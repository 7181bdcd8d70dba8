#ifndef SERVER_REDIS_GLOB_H_
#define SERVER_REDIS_GLOB_H_

#include <cstdint>
#include <string_view>

namespace quorate::redis {

// Matches a pattern of KEYS: `*`, `?`, `[a-c]`, `[^a]`, and `\` before a literal byte. The steps
// are at most the product of the two lengths. If `steps_left` runs out, the result is false.
[[nodiscard]] bool GlobMatches(std::string_view pattern, std::string_view text,
                               int64_t* steps_left = nullptr);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_GLOB_H_
