#ifndef SERVER_REDIS_SCRIPT_DIGEST_H_
#define SERVER_REDIS_SCRIPT_DIGEST_H_

#include <string>
#include <string_view>

namespace quorate::redis {

// Returns the name by which EVALSHA knows a script.
[[nodiscard]] std::string Sha1Hex(std::string_view bytes);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_SCRIPT_DIGEST_H_
