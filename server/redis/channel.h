// How the channels of publish/subscribe are named.
#ifndef SERVER_REDIS_CHANNEL_H_
#define SERVER_REDIS_CHANNEL_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace quorate::redis {

inline constexpr size_t kChannelBytesMax = 4096;

// The first two are logged, in PublishedMessage.channel.
enum class ChannelKind : char { kPlain = 'c', kShard = 's', kPattern = 'p' };

// Returns the kind and the name in one string.
[[nodiscard]] inline std::string ChannelKey(ChannelKind kind, std::string_view name) {
  return std::string(1, static_cast<char>(kind)).append(name);
}
[[nodiscard]] inline ChannelKind KindOfChannel(std::string_view key) {
  return static_cast<ChannelKind>(key.front());
}
// `command` is the name of one that publishes, subscribes or unsubscribes.
[[nodiscard]] ChannelKind ChannelKindOfCommand(std::string_view command);
absl::Status CheckChannelName(std::string_view name);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_CHANNEL_H_
