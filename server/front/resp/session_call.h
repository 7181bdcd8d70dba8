#ifndef SERVER_FRONT_RESP_SESSION_CALL_H_
#define SERVER_FRONT_RESP_SESSION_CALL_H_

#include <span>
#include <string>
#include <string_view>

#include "server/front/resp/port.h"
#include "server/redis/command.h"

namespace quorate::resp {

// The version whose behaviour the port follows. Clients choose their commands by it.
inline constexpr std::string_view kRedisVersion = "7.0.15";
inline constexpr std::string_view kOkReply = "+OK\r\n";
inline constexpr std::string_view kEmptyReply = "*0\r\n";

// One run of a command that the client's node answers itself.
struct SessionCall {
  [[nodiscard]] redis::ReplyWriter reply() const { return {out, client.resp3}; }
  // Writes a key of a map, and returns the writer for its value.
  [[nodiscard]] redis::ReplyWriter Field(std::string_view key) const {
    reply().Bulk(key);
    return reply();
  }

  redis::Arguments arguments;
  Port& port;
  ClientState& client;
  const ClusterView* view;           // may be null
  const kv::v1::Keyspace& keyspace;  // empty if it is missing, or the client may not read it
  std::string* out;
};

struct SessionCommand {
  std::string_view name;
  std::string_view subcommand;  // empty: it has none
  int arity;                    // as in CommandSpec
  // The message of its error replaces the reply.
  absl::Status (*run)(const SessionCall&) = nullptr;
  std::string_view fixed_reply{};  // if it is empty, `run` writes the reply
};

[[nodiscard]] std::span<const SessionCommand> ConnectionCommands();
[[nodiscard]] std::span<const SessionCommand> ServerCommands();
[[nodiscard]] std::span<const SessionCommand> ClusterCommands();
[[nodiscard]] std::span<const SessionCommand> SentinelCommands();

// Returns an empty keyspace if it is missing, or the client may not read it. `view` may be null.
[[nodiscard]] const kv::v1::Keyspace& ReadableKeyspace(const Port& port, const ClusterView* view,
                                                       const ClientState& client,
                                                       std::string_view name);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SESSION_CALL_H_
