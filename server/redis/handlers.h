// What the files that implement commands share. Each of them lists its own rows of the table.
#ifndef SERVER_REDIS_HANDLERS_H_
#define SERVER_REDIS_HANDLERS_H_

#include <vector>

#include "absl/status/status.h"
#include "server/redis/command.h"

namespace quorate::redis {

[[nodiscard]] std::vector<CommandSpec> StringCommands();
[[nodiscard]] std::vector<CommandSpec> BitmapCommands();
[[nodiscard]] std::vector<CommandSpec> BitFieldCommands();
[[nodiscard]] std::vector<CommandSpec> LcsCommands();
[[nodiscard]] std::vector<CommandSpec> KeyCommands();
[[nodiscard]] std::vector<CommandSpec> ExpiryCommands();
[[nodiscard]] std::vector<CommandSpec> ScanCommands();
[[nodiscard]] std::vector<CommandSpec> HashCommands();
[[nodiscard]] std::vector<CommandSpec> ListCommands();
[[nodiscard]] std::vector<CommandSpec> SetCommands();
[[nodiscard]] std::vector<CommandSpec> SortedSetCommands();
[[nodiscard]] std::vector<CommandSpec> SortedSetRangeCommands();
[[nodiscard]] std::vector<CommandSpec> SortedSetAlgebraCommands();
[[nodiscard]] std::vector<CommandSpec> StreamCommands();
[[nodiscard]] std::vector<CommandSpec> StreamGroupCommands();
[[nodiscard]] std::vector<CommandSpec> StreamClaimCommands();
[[nodiscard]] std::vector<CommandSpec> StreamInfoCommands();
[[nodiscard]] std::vector<CommandSpec> BlockingCommands();
[[nodiscard]] std::vector<CommandSpec> PublishCommands();

inline constexpr auto kReads = internal::v1::REDIS_ACCESS_READ;
inline constexpr auto kWrites = internal::v1::REDIS_ACCESS_WRITE;
inline constexpr auto kStores = internal::v1::REDIS_ACCESS_STORE;
inline constexpr CommandSpec::Keys kOneKey{1, 1, 1};
inline constexpr CommandSpec::Keys kTwoKeys{1, 2, 1};
inline constexpr CommandSpec::Keys kAllKeys{1, -1, 1};

// Makes a handler of a function that either replies or returns an error.
template <auto kFunction, auto... kOptions>
void Replying(const Call& call) {
  if (const absl::Status status = kFunction(call, kOptions...); !status.ok()) {
    call.reply.Error(status);
  }
}

}  // namespace quorate::redis

#endif  // SERVER_REDIS_HANDLERS_H_
