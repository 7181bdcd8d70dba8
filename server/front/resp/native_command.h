// The commands of keyspaces whose routing is not redis.
#ifndef SERVER_FRONT_RESP_NATIVE_COMMAND_H_
#define SERVER_FRONT_RESP_NATIVE_COMMAND_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/executor.h"
#include "kv/v1/key_value.pb.h"
#include "server/redis/arguments.h"

namespace quorate::resp {

// A command as one native call for each of its keys.
struct NativeCommand {
  enum class Call : uint8_t { kGet, kPut, kDelete, kIncrement, kTouch };
  enum class Answer : uint8_t {
    kValue,
    kValues,
    kOk,
    kCount,  // of the calls that found or wrote their key
    kSum,
    kLength,
    kType,
    kSeconds,
    kMilliseconds,
  };

  Call call = Call::kGet;
  Answer answer = Answer::kValue;
  std::vector<std::string> keys{};
  std::string value{};
  std::optional<kv::v1::Condition> condition{};
  std::optional<uint64_t> ttl_ms{};
  int64_t delta = 0;
};

// Translates a command that CheckCommand has accepted. An error's message is the reply.
absl::StatusOr<NativeCommand> ToNativeCommand(redis::Arguments arguments, WallMicros wall_us);

[[nodiscard]] absl::Status NeedsRedisKeyspace(std::string_view what);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_NATIVE_COMMAND_H_
