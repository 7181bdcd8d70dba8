#include "server/front/resp/session_commands.h"

#include <fmt/format.h>

#include <vector>

#include "server/front/resp/error_replies.h"
#include "server/front/resp/session_call.h"

namespace quorate::resp {
namespace {

// This bounds their replies, and their time on a thread that other clients share.
constexpr size_t kSessionArgumentsMax = 1024;

absl::Status DispatchSessionCommand(std::string_view name, const SessionCall& call) {
  const auto count = static_cast<int>(call.arguments.size());
  std::vector<std::string> subcommands;
  for (const auto& table : {ConnectionCommands(), ServerCommands()}) {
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

std::string RunSessionCommand(const redis::CommandSpec& spec, redis::Arguments arguments,
                              Port* port, ClientState* client) {
  std::string out;
  if (spec.run != nullptr) {  // scripts can call it too
    const redis::Environment environment{.wall_us = port->clock().WallNow()};
    redis::ReplyWriter reply(&out, client->resp3);
    spec.run({.environment = environment, .arguments = arguments, .reply = reply});
    return out;
  }
  if (arguments.size() > kSessionArgumentsMax) {
    return EncodeError(
        fmt::format("ERR '{}' takes at most {} arguments", spec.name, kSessionArgumentsMax));
  }
  const auto view = port->options().view();
  const bool may_read = view != nullptr && port->Allows(view.get(), *client, kv::v1::RIGHT_READ);
  const kv::v1::Keyspace* const keyspace = may_read ? view->keyspace(client->keyspace) : nullptr;
  const absl::Status status = DispatchSessionCommand(
      spec.name,
      {.arguments = arguments,
       .port = *port,
       .client = *client,
       .view = view.get(),
       .keyspace = keyspace != nullptr ? *keyspace : kv::v1::Keyspace::default_instance(),
       .out = &out});
  return status.ok() ? out : EncodeError(std::string(status.message()));
}

}  // namespace quorate::resp
