#include "server/front/resp/session_commands.h"

#include <fmt/format.h>

#include <vector>

#include "server/front/resp/error_replies.h"
#include "server/front/resp/session_call.h"
#include "server/front/resp/subscriber.h"

namespace quorate::resp {
namespace {

// This bounds their replies, and their time on a thread that other clients share.
constexpr size_t kSessionArgumentsMax = 1024;

absl::Status DispatchSessionCommand(std::string_view name, const SessionCall& call) {
  const auto count = static_cast<int>(call.arguments.size());
  std::vector<std::string> subcommands;
  for (const auto& table :
       {ConnectionCommands(), ServerCommands(), ClusterCommands(), SentinelCommands()}) {
    for (const SessionCommand& row : table) {
      if (row.name != name) {
        continue;
      }
      const bool fits = row.arity < 0 ? count >= -row.arity : count == row.arity;
      if (row.subcommand.empty()
              ? fits
              : count > 1 && redis::IsKeyword(call.arguments[1], row.subcommand)) {
        call.reply().Raw(row.fixed_reply);
        return !fits                ? redis::ArityError(fmt::format("{}|{}", name, row.subcommand))
               : row.run != nullptr ? row.run(call)
                                    : absl::OkStatus();
      }
      if (!row.subcommand.empty()) {
        subcommands.push_back(redis::UpperCase(row.subcommand));
      }
    }
  }
  if (subcommands.empty() || count < 2) {
    return redis::SyntaxError();
  }
  if (!redis::IsKeyword(call.arguments[1], "help")) {
    return redis::UnknownSubcommandError(call.arguments);
  }
  call.reply().Array(subcommands.size() + 1);
  call.reply().Simple(redis::UpperCase(name) + " <subcommand> [<arg> ...]. Subcommands are:");
  for (const std::string& subcommand : subcommands) {
    call.reply().Simple(subcommand);
  }
  return absl::OkStatus();
}

}  // namespace

const kv::v1::Keyspace& ReadableKeyspace(const Port& port, const ClusterView* view,
                                         const ClientState& client, std::string_view name) {
  const kv::v1::Keyspace* const keyspace = view == nullptr ? nullptr : view->keyspace(name);
  const bool may_read = keyspace != nullptr &&
                        port.Allows(view, {.caller = client.caller, .keyspace = keyspace->name()},
                                    kv::v1::RIGHT_READ);
  return may_read ? *keyspace : kv::v1::Keyspace::default_instance();
}

std::string RunSessionCommand(const redis::CommandSpec& spec, redis::Arguments arguments,
                              Port* port, ClientState* client) {
  if (spec.name == "pubsub") {
    return DescribeChannels(port, *client, arguments);
  }
  std::string out;
  if (spec.run != nullptr) {  // scripts can call it too
    const redis::Environment environment{.wall_us = port->AgreedWallNow()};
    redis::ReplyWriter reply(&out, client->resp3);
    spec.run({.environment = environment, .arguments = arguments, .reply = reply});
    return out;
  }
  if (arguments.size() > kSessionArgumentsMax) {
    return EncodeError(
        fmt::format("ERR '{}' takes at most {} arguments", spec.name, kSessionArgumentsMax));
  }
  const auto view = port->options().view();
  const absl::Status status = DispatchSessionCommand(
      spec.name, {.arguments = arguments,
                  .port = *port,
                  .client = *client,
                  .view = view.get(),
                  .keyspace = ReadableKeyspace(*port, view.get(), *client, client->keyspace),
                  .out = &out});
  return status.ok() ? out : EncodeError(std::string(status.message()));
}

}  // namespace quorate::resp
