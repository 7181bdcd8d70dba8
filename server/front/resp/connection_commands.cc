// AUTH, HELLO, SELECT and CLIENT.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>

#include "common/status_macros.h"
#include "internal/v1/caller.pb.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/front/credentials.h"
#include "server/front/resp/native_command.h"
#include "server/front/resp/session_call.h"

namespace quorate::resp {
namespace {

constexpr size_t kClientNameBytesMax = 256;

// While authentication is off, any password that is not a token is accepted, as by the other ports.
absl::Status LogIn(const SessionCall& call, std::string_view user, std::string_view password) {
  const bool names_keyspace = !user.empty() && user != "default";
  if (names_keyspace && !CheckKeyspaceName("user", user).ok()) {
    return redis::CommandError("WRONGPASS the user name must be a keyspace's name, or 'default'");
  }
  const internal::v1::Caller& before = *call.client.caller;
  const std::string header = fmt::format("Bearer {}", password);
  Credentials credentials{.address = before.address(),
                          .has_tls = !before.plaintext(),
                          .certificate_name = before.certificate_name(),
                          .is_other_account = before.other_account()};
  // A client with a certificate must still send some password to name a keyspace. One of another
  // account is told of --allow-account, not that its password is no token.
  if ((before.certificate_name().empty() && !before.other_account()) ||
      password.starts_with("quorate.")) {
    credentials.authorization = header;
  }
  auto caller = CallerOf(std::move(credentials));
  if (const absl::Status known = call.port.options().service->Authenticate(caller, "AUTH");
      !known.ok()) {
    return redis::CommandError("WRONGPASS invalid username-password pair: " +
                               (caller->has_token() && caller->token_user().empty()
                                    ? "the password must be a token, quorate.USER.SECRET"
                                    : std::string(known.message())));
  }
  call.client.caller = std::move(caller);
  call.client.keyspace = names_keyspace ? user : std::string_view(call.port.options().keyspace);
  return absl::OkStatus();
}

absl::Status SetLabel(std::string_view text, std::string* label) {
  if (!std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; })) {
    return redis::CommandError(
        "ERR Client names cannot contain spaces, newlines or special characters.");
  }
  if (text.size() > kClientNameBytesMax) {
    return redis::CommandError(
        fmt::format("ERR Client names have at most {} bytes.", kClientNameBytesMax));
  }
  *label = text;
  return absl::OkStatus();
}

absl::Status Auth(const SessionCall& call) {
  return call.arguments.size() > 3
             ? redis::SyntaxError()
             : LogIn(call, call.arguments.size() == 3 ? call.arguments[1] : "",
                     call.arguments.back());
}

absl::Status Hello(const SessionCall& call) {
  const redis::Arguments arguments = call.arguments;
  const auto version = redis::ParseInteger(arguments.size() > 1 ? arguments[1]
                                           : call.client.resp3  ? "3"
                                                                : "2");
  if (!version.ok() || (*version != 2 && *version != 3)) {
    return redis::CommandError(version.ok()
                                   ? "NOPROTO unsupported protocol version"
                                   : "ERR Protocol version is not an integer or out of range");
  }
  std::string name = call.client.name;
  redis::Arguments login;
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (redis::IsKeyword(arguments[i], "auth") && i + 2 < arguments.size()) {
      login = arguments.subspan(i + 1, 2);
      i += 2;
    } else if (redis::IsKeyword(arguments[i], "setname") && i + 1 < arguments.size()) {
      RETURN_IF_ERROR(SetLabel(arguments[++i], &name));
    } else {
      return redis::CommandError(
          fmt::format("ERR Syntax error in HELLO option '{}'", arguments[i].substr(0, 128)));
    }
  }
  if (!login.empty()) {
    RETURN_IF_ERROR(LogIn(call, login[0], login[1]));
  } else if (!call.port.Allows(call.view, call.client, kv::v1::RIGHT_UNSPECIFIED)) {
    return redis::CommandError(
        "NOAUTH HELLO must be called with the client already authenticated, or with the option "
        "AUTH <user> <pass>");
  }
  call.client.name = name;
  call.client.resp3 = *version == 3;
  // The login may have changed it.
  const auto& keyspace = ReadableKeyspace(call.port, call.view, call.client, call.client.keyspace);
  call.reply().Map(7);
  call.Field("server").Bulk("redis");
  call.Field("version").Bulk(kRedisVersion);
  call.Field("proto").Integer(*version);
  call.Field("id").Integer(static_cast<int64_t>(call.client.id));
  call.Field("mode").Bulk(IsRedisCluster(keyspace.policy()) ? "cluster" : "standalone");
  call.Field("role").Bulk("master");
  call.Field("modules").Array(0);
  return absl::OkStatus();
}

absl::Status Select(const SessionCall& call) {
  ASSIGN_OR_RETURN(const uint32_t database, redis::ParseDatabase(call.arguments[1]));
  if (database != 0 && call.keyspace.has_policy() && !IsRedis(call.keyspace.policy())) {
    return NeedsRedisKeyspace("SELECT");
  }
  if (database != 0 && IsRedisCluster(call.keyspace.policy())) {
    return redis::CommandError("ERR SELECT is not allowed in cluster mode");
  }
  call.client.database = database;
  return absl::OkStatus();
}

std::string_view UserOf(const ClientState& client) {
  const internal::v1::Caller& caller = *client.caller;
  return caller.has_token() ? caller.token_user() : caller.certificate_name();
}

std::string_view AddressOf(const ClientState& client) {
  const std::string_view address = client.caller->address();
  return address.substr(address.find(':') + 1);  // after the protocol's name
}

std::string_view ClientTypeOf(const ClientState& client) {
  return client.channels + client.patterns + client.shard_channels > 0 ? "pubsub" : "normal";
}

absl::Status CheckClientType(std::string_view type) {
  return std::ranges::any_of(std::array{"normal", "pubsub", "master", "replica", "slave"},
                             [type](const char* known) { return redis::IsKeyword(type, known); })
             ? absl::OkStatus()
             : redis::CommandError(
                   fmt::format("ERR Unknown client type '{}'", redis::Excerpt(type)));
}

// The fields that are always 0 are there because client libraries require them.
std::string ClientLine(const ClientState& client, MonotonicTime now) {
  const std::string flags =
      std::string(ClientTypeOf(client) == "pubsub" ? "P" : "") + (client.blocked ? "b" : "");
  return fmt::format(
      "id={} addr={} fd=0 name={} age={} idle=0 flags={} db={} sub={} psub={} ssub={} multi=-1 "
      "qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0 user={} resp={} lib-name={} "
      "lib-ver={}\n",
      client.id, AddressOf(client), client.name, (now - client.since) / std::chrono::seconds(1),
      flags.empty() ? "N" : flags, client.database, client.channels, client.patterns,
      client.shard_channels, client.keyspace, client.resp3 ? 3 : 2, client.library,
      client.library_version);
}

// A user sees and ends only its own connections to this keyspace and node.
void ForEachOwnClient(const SessionCall& call, absl::FunctionRef<void(const ClientState&)> visit) {
  call.port.ForEachClient([&](const ClientState& other) {
    if (other.keyspace == call.client.keyspace && UserOf(other) == UserOf(call.client)) {
      visit(other);
    }
  });
}

absl::Status ClientList(const SessionCall& call) {
  const redis::Arguments filter = call.arguments.subspan(2);
  const bool by_type = filter.size() == 2 && redis::IsKeyword(filter[0], "type");
  if (!filter.empty() && !by_type && (filter.size() < 2 || !redis::IsKeyword(filter[0], "id"))) {
    return redis::SyntaxError();
  }
  RETURN_IF_ERROR(by_type ? CheckClientType(filter[1]) : absl::OkStatus());
  std::string lines;
  ForEachOwnClient(call, [&](const ClientState& other) {
    if (filter.empty() || (by_type ? redis::IsKeyword(filter[1], ClientTypeOf(other))
                                   : std::ranges::count(filter, std::to_string(other.id)) > 0)) {
      lines += ClientLine(other, call.port.clock().Now());
    }
  });
  call.reply().Verbatim(lines);
  return absl::OkStatus();
}

absl::Status ClientKill(const SessionCall& call) {
  const bool old_form = call.arguments.size() == 3;
  std::optional<std::string_view> address =
      old_form ? std::optional(call.arguments[2]) : std::nullopt;
  std::optional<std::string_view> id;
  bool skips_self = !old_form;
  std::string_view type;
  for (size_t i = 2; !old_form && i < call.arguments.size(); i += 2) {
    const std::string filter =
        i + 1 < call.arguments.size() ? redis::LowerCase(call.arguments[i]) : "";
    if (filter == "id" || filter == "addr") {
      (filter == "id" ? id : address) = call.arguments[i + 1];
    } else if (filter == "type") {
      type = call.arguments[i + 1];
      RETURN_IF_ERROR(CheckClientType(type));
    } else if (filter == "skipme") {
      skips_self = !redis::IsKeyword(call.arguments[i + 1], "no");
    } else {
      return redis::SyntaxError();
    }
  }
  std::vector<uint64_t> killed;
  ForEachOwnClient(call, [&](const ClientState& other) {
    if ((type.empty() || redis::IsKeyword(type, ClientTypeOf(other))) &&
        (!id || *id == std::to_string(other.id)) && (!address || *address == AddressOf(other)) &&
        (!skips_self || other.id != call.client.id)) {
      other.kill();
      killed.push_back(other.id);
    }
  });
  for (const uint64_t each : killed) {
    call.port.Forget(each);  // its socket may linger, but CLIENT LIST must not show it
  }
  old_form ? call.reply().Ok() : call.reply().Integer(std::ssize(killed));
  return old_form && killed.empty() ? redis::CommandError("ERR No such client") : absl::OkStatus();
}

absl::Status ClientUnblock(const SessionCall& call) {
  const std::string_view reason = call.arguments.size() > 3 ? call.arguments[3] : "timeout";
  const bool with_error = redis::IsKeyword(reason, "error");
  if (call.arguments.size() > 4 || (!with_error && !redis::IsKeyword(reason, "timeout"))) {
    return redis::CommandError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  ASSIGN_OR_RETURN(const int64_t id, redis::ParseInteger(call.arguments[2]));
  int64_t unblocked = 0;
  ForEachOwnClient(call, [&](const ClientState& other) {
    if (other.blocked && other.id == static_cast<uint64_t>(id)) {
      other.unblock(with_error);
      ++unblocked;
    }
  });
  call.reply().Integer(unblocked);
  return absl::OkStatus();
}

absl::Status ClientAllSlots(const SessionCall& call) {
  const bool is_on = redis::IsKeyword(call.arguments[2], "on");
  if (!is_on && !redis::IsKeyword(call.arguments[2], "off")) {
    return redis::SyntaxError();
  }
  call.client.all_slots = is_on;
  return absl::OkStatus();
}

absl::Status ClientId(const SessionCall& call) {
  call.reply().Integer(static_cast<int64_t>(call.client.id));
  return absl::OkStatus();
}

absl::Status ClientInfo(const SessionCall& call) {
  call.reply().Verbatim(ClientLine(call.client, call.port.clock().Now()));
  return absl::OkStatus();
}

absl::Status ClientGetName(const SessionCall& call) {
  call.client.name.empty() ? call.reply().Null() : call.reply().Bulk(call.client.name);
  return absl::OkStatus();
}

absl::Status ClientSetName(const SessionCall& call) {
  return SetLabel(call.arguments[2], &call.client.name);
}

absl::Status ClientSetInfo(const SessionCall& call) {
  const bool is_name = redis::IsKeyword(call.arguments[2], "lib-name");
  return is_name || redis::IsKeyword(call.arguments[2], "lib-ver")
             ? SetLabel(call.arguments[3],
                        is_name ? &call.client.library : &call.client.library_version)
             : redis::SyntaxError();
}

}  // namespace

std::span<const SessionCommand> ConnectionCommands() {
  static constexpr auto kRows = std::to_array<SessionCommand>({
      {"auth", "", -2, Auth, kOkReply},
      {"client", "all-slots", 3, ClientAllSlots, kOkReply},
      {"client", "getname", 2, ClientGetName},
      {"client", "id", 2, ClientId},
      {"client", "info", 2, ClientInfo},
      {"client", "kill", -3, ClientKill},
      {"client", "list", -2, ClientList},
      {"client", "setinfo", 4, ClientSetInfo, kOkReply},
      {"client", "setname", 3, ClientSetName, kOkReply},
      {"client", "unblock", -3, ClientUnblock},
      {"hello", "", -1, Hello},
      {"readonly", "", 1, nullptr, kOkReply},
      {"readwrite", "", 1, nullptr, kOkReply},
      {"select", "", 2, Select, kOkReply},
      {"unwatch", "", 1, nullptr, kOkReply},  // within MULTI
  });
  return kRows;
}

}  // namespace quorate::resp
