#ifndef TOOLS_KVCTL_REDIS_REDIS_URL_H_
#define TOOLS_KVCTL_REDIS_REDIS_URL_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/kvctl/redis/redis_connection.h"

namespace quorate::kvctl {

struct RedisUrl {
  RedisOptions options{};
  bool names_database = false;
};

// Parses redis[s]://[[USER]:[PASSWORD]@]HOST[:PORT][/DATABASE]. An error quotes no part of it.
absl::StatusOr<RedisUrl> ParseRedisUrl(std::string_view text);

// Hides in `message` the users and passwords of the URLs among `words`.
[[nodiscard]] std::string WithoutUrlPasswords(std::string message,
                                              const std::vector<std::string>& words);

// Overwrites the user and password in `argument` if it is a Redis URL. The process list shows the
// memory of a program's arguments to every account.
void BlankUrlPassword(char* argument);

// Accepts only decimal digits.
[[nodiscard]] std::optional<uint64_t> ParseRedisNumber(std::string_view text);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_REDIS_URL_H_
