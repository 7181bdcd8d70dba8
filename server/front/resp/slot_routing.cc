#include "server/front/resp/slot_routing.h"

#include <fmt/format.h>

#include "common/random.h"
#include "common/redis_slot.h"
#include "common/routing_key.h"
#include "server/front/resp/topology.h"
#include "server/redis/scan_options.h"
#include "server/redis/stored_key.h"

namespace quorate::resp {
namespace {

using internal::v1::RedisCommand;

constexpr int kSplitKeysMax = 65536;

// Returns the slot's master, or null if that is this node.
const kv::v1::Node* OtherMasterOf(const Port& port, const ClusterView& view,
                                  const kv::v1::Keyspace& keyspace, uint32_t slot) {
  const kv::v1::Node* const master =
      MasterOf(port, view, keyspace, PartitionOfSlot(slot, keyspace.policy().partitions()));
  return master != nullptr && NodeId(master->node_id()) != view.self() ? master : nullptr;
}

SlotRoute SplitByKey(std::string_view name, const RedisCommand& command) {
  if (name != "mget" && name != "exists" && name != "del" && name != "unlink" && name != "touch") {
    return {.reply = "-CROSSSLOT Keys in request don't hash to the same slot\r\n"};
  }
  if (command.arguments_size() - 1 > kSplitKeysMax) {
    return {.reply =
                fmt::format("-CROSSSLOT a command may name at most {} keys of several slots\r\n",
                            kSplitKeysMax)};
  }
  SlotRoute route;
  for (int i = 1; i < command.arguments_size(); ++i) {
    RedisCommand& part = route.parts.emplace_back();
    part.add_arguments(command.arguments(0));
    part.add_arguments(command.arguments(i));
    part.set_slot(RedisSlotOf(command.arguments(i)));
  }
  return route;
}

void AddSlotRange(const RedisCommand& command, uint32_t first, uint32_t end, SlotRoute* route) {
  RedisCommand& part = route->parts.emplace_back(command);
  part.set_slot(first);
  part.set_slots_end(end);
}

SlotRoute WalkAllSlots(const Port& port, std::string_view name, const RedisCommand& command) {
  SlotRoute route;
  uint32_t first = 0;
  if (name == "scan") {
    first = redis::SlotOfPosition(redis::ParseScanCursor(command.arguments(1)).value_or(0));
  } else if (name == "randomkey") {
    first = static_cast<uint32_t>(MixSeed(port.options().seed, port.metrics().commands.value()) %
                                  kRedisSlots);
  }
  AddSlotRange(command, first, kRedisSlots, &route);
  if (name == "randomkey" && first != 0) {
    AddSlotRange(command, 0, first, &route);
  }
  return route;
}

// Cluster clients ask each master for KEYS and DBSIZE, and add up the replies.
SlotRoute WalkOwnSlots(const Port& port, const ClusterView& view, const kv::v1::Keyspace& keyspace,
                       const RedisCommand& command) {
  SlotRoute route;
  const uint32_t width = FirstSlotOf(1, keyspace.policy().partitions());
  for (uint32_t first = 0; first < kRedisSlots; first += width) {
    if (OtherMasterOf(port, view, keyspace, first) == nullptr) {
      AddSlotRange(command, first, first + width, &route);
    }
  }
  if (route.parts.empty()) {
    route.reply = command.arguments_size() == 1 ? ":0\r\n" : "*0\r\n";
  }
  return route;
}

}  // namespace

SlotRoute RouteBySlot(const Port& port, const ClientState& client, const redis::CommandSpec& spec,
                      std::optional<uint32_t> watched_slot, RedisCommand* command) {
  const bool is_summed = spec.name == "keys" || spec.name == "dbsize";
  const bool own_slots_only =
      is_summed && client.all_slots ? !*client.all_slots : port.options().redirects;
  const auto view = own_slots_only ? port.options().view() : nullptr;
  const kv::v1::Keyspace* const redirected =
      view != nullptr && port.Allows(view.get(), client, kv::v1::RIGHT_READ)
          ? view->keyspace(client.keyspace)
          : nullptr;
  if (spec.Has(redis::CommandSpec::kWalksSlots)) {
    // Each part has a copy of the pattern.
    if (command->ByteSizeLong() > kSmallBufferBytes) {
      return {.reply = fmt::format("-ERR in a cluster, the arguments of '{}' may have {} bytes\r\n",
                                   spec.name, kSmallBufferBytes)};
    }
    return redirected != nullptr && is_summed ? WalkOwnSlots(port, *view, *redirected, *command)
                                              : WalkAllSlots(port, spec.name, *command);
  }
  std::optional<uint32_t> slot = watched_slot;
  bool spans_slots = false;
  redis::ForEachKey(*command,
                    [&](const auto& /*spec*/, uint32_t /*database*/, std::string_view key) {
                      const uint32_t own = RedisSlotOf(key);
                      spans_slots |= slot.value_or(own) != own;
                      slot = own;
                    });
  if (spans_slots) {
    return SplitByKey(spec.name, *command);
  }
  const bool publishes = spec.Has(redis::CommandSpec::kPublishes);
  command->set_slot(slot.value_or(publishes ? RedisSlotOf(command->arguments(1)) : 0));
  const kv::v1::Node* const master =
      slot && redirected != nullptr
          ? RedirectOf(port, *view, *redirected,
                       PartitionOfSlot(command->slot(), redirected->policy().partitions()))
          : nullptr;
  return {.reply = master == nullptr
                       ? ""
                       : fmt::format("-MOVED {} {}\r\n", command->slot(), EndpointOf(*master))};
}

}  // namespace quorate::resp
