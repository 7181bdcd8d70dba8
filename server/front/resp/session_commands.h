// The commands that the client's node answers itself.
#ifndef SERVER_FRONT_RESP_SESSION_COMMANDS_H_
#define SERVER_FRONT_RESP_SESSION_COMMANDS_H_

#include <algorithm>
#include <string>
#include <string_view>

#include "server/front/resp/port.h"
#include "server/redis/command.h"

namespace quorate::resp {

// Runs a checked command with the flag kSession, and returns its encoded reply. The session itself
// handles those that concern MULTI or end the connection.
[[nodiscard]] std::string RunSessionCommand(const redis::CommandSpec& spec,
                                            redis::Arguments arguments, Port* port,
                                            ClientState* client);

[[nodiscard]] inline bool IsOneOf(std::string_view name,
                                  std::initializer_list<std::string_view> names) {
  return std::ranges::contains(names, name);
}

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SESSION_COMMANDS_H_
