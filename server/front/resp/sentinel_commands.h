#ifndef SERVER_FRONT_RESP_SENTINEL_COMMANDS_H_
#define SERVER_FRONT_RESP_SENTINEL_COMMANDS_H_

#include <functional>
#include <string>
#include <string_view>

#include "common/periodic_task.h"
#include "server/front/resp/port.h"

namespace quorate::resp {

// Some Sentinel clients, such as Jedis, fail over only after a message on this channel.
inline constexpr std::string_view kSwitchMasterChannel = "+switch-master";

// Starts `task`, which passes that channel's messages for this client to `tell`. Call it on the
// client's loop. The port and the client must outlive the task.
void WatchMasters(const Port* port, const ClientState* client, Executor* loop, PeriodicTask* task,
                  std::function<void(const std::string&)> tell);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SENTINEL_COMMANDS_H_
