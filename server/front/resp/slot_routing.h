// Where the commands of a keyspace with routing = redis-cluster go.
#ifndef SERVER_FRONT_RESP_SLOT_ROUTING_H_
#define SERVER_FRONT_RESP_SLOT_ROUTING_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/front/resp/port.h"
#include "server/redis/command.h"

namespace quorate::resp {

// If both are empty, the command goes whole to its slot.
struct SlotRoute {
  std::string reply{};                              // encoded: the command does not run
  std::vector<internal::v1::RedisCommand> parts{};  // they run in its place, for a ReplyMerger
};

// Sets the command's slot. For WATCH and EXEC, `watched_slot` is that of the keys watched so far.
[[nodiscard]] SlotRoute RouteBySlot(const Port& port, const ClientState& client,
                                    const redis::CommandSpec& spec,
                                    std::optional<uint32_t> watched_slot,
                                    internal::v1::RedisCommand* command);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SLOT_ROUTING_H_
