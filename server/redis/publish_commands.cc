// PUBLISH and SPUBLISH. The client's node answers the other commands of publish/subscribe.
#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/channel.h"
#include "server/redis/handlers.h"

namespace quorate::redis {
namespace {

absl::Status PublishMessage(const Call& call, ChannelKind kind) {
  RETURN_IF_ERROR(CheckChannelName(call.arguments[1]));
  const std::string_view payload = call.arguments[2];
  if (payload.size() > call.environment.value_bytes_max) {
    return CommandError(
        fmt::format("ERR the message has {} bytes, but the keyspace's --value-bytes-max is {}",
                    payload.size(), call.environment.value_bytes_max));
  }
  call.environment.records->Publish(ChannelKey(kind, call.arguments[1]), payload);
  call.reply.Integer(call.receivers);
  return absl::OkStatus();
}

}  // namespace

ChannelKind ChannelKindOfCommand(std::string_view command) {
  if (command == "publish" || command == "subscribe" || command == "unsubscribe") {
    return ChannelKind::kPlain;
  }
  return command.starts_with('p') ? ChannelKind::kPattern : ChannelKind::kShard;
}

absl::Status CheckChannelName(std::string_view name) {
  return name.size() <= kChannelBytesMax
             ? absl::OkStatus()
             : CommandError(fmt::format("ERR a channel or pattern may have {} bytes, not {}",
                                        kChannelBytesMax, name.size()));
}

std::vector<CommandSpec> PublishCommands() {
  constexpr uint16_t kAtNode = CommandSpec::kSession | CommandSpec::kNoScript;
  constexpr uint16_t kSubscribes = kAtNode | CommandSpec::kSubscribes;
  constexpr uint16_t kPublishes = CommandSpec::kPublishes;
  return {
      {"publish", 3, Replying<PublishMessage, ChannelKind::kPlain>, kWrites, {}, kPublishes},
      {"spublish", 3, Replying<PublishMessage, ChannelKind::kShard>, kWrites, kOneKey, kPublishes},
      {"subscribe", -2, nullptr, kReads, {}, kSubscribes},
      {"psubscribe", -2, nullptr, kReads, {}, kSubscribes},
      {"ssubscribe", -2, nullptr, kReads, kAllKeys, kSubscribes},
      {"unsubscribe", -1, nullptr, kReads, {}, kSubscribes},
      {"punsubscribe", -1, nullptr, kReads, {}, kSubscribes},
      {"sunsubscribe", -1, nullptr, kReads, kAllKeys, kSubscribes},
      {"pubsub", -2, nullptr, kReads, {}, kAtNode},
  };
}

}  // namespace quorate::redis
