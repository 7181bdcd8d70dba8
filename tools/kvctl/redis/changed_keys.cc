#include "tools/kvctl/redis/changed_keys.h"

#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/redis/key_names.h"
#include "tools/kvctl/redis/redis_url.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kChangedKeysBytesMax = size_t{256} << 20;
constexpr size_t kChangedKeyOverheadBytes = 80;
constexpr int kNotificationReadsMax = 1000;
constexpr int kDatabaseDigitsMax = 6;
constexpr std::string_view kKeyspaceChannel = "__keyspace@";

absl::Status NotificationsBroke(const absl::Status& cause) {
  return absl::AbortedError("the notifications broke off: " + std::string(cause.message()));
}

}  // namespace

absl::StatusOr<bool> CheckKeyNotifications(RedisServer* source) {
  if (source->is_quorate()) {
    return absl::FailedPreconditionError(
        "--follow needs keyspace notifications, which Quorate does not send");
  }
  bool is_certain = true;
  for (const std::string& node : source->masters()) {
    ASSIGN_OR_RETURN(const RedisReply reply,
                     source->RunOne(0, {.commands = {{"CONFIG", "GET", "notify-keyspace-events"}},
                                        .node = node}));
    const std::string& flags = reply[1].text;
    if (reply[1].is_null()) {
      is_certain = false;
    } else if (!flags.contains('K') || !flags.contains('A')) {
      return absl::FailedPreconditionError(
          fmt::format("--follow needs keyspace notifications; at {}, run CONFIG SET "
                      "notify-keyspace-events KA{}",
                      node, flags));
    }
  }
  return is_certain;
}

absl::Status ChangedKeys::Subscribe(const CopyScope& scope) {
  RedisCommand subscribe = {"PSUBSCRIBE"};
  std::string database;  // a star could also match the beginning of a key
  for (int i = 0; i < (scope.has_one_database ? 1 : kDatabaseDigitsMax); ++i) {
    database += scope.has_one_database ? std::to_string(scope.source_database) : "[0-9]";
    subscribe.push_back(fmt::format("{}{}__:{}", kKeyspaceChannel, database, scope.pattern));
  }
  for (const std::string& node : scope.source->masters()) {
    auto connection = RedisConnection::Open(scope.source->OptionsFor(node, 0));
    if (!connection.ok()) {
      return NotificationsBroke(connection.status());
    }
    connections_.emplace_back(*std::move(connection))->Send(subscribe);
  }
  return CatchUp();
}

absl::StatusOr<size_t> ChangedKeys::Read(RedisConnection& connection, size_t count) {
  const auto replies = connection.Receive(count);
  if (!replies.ok()) {
    return NotificationsBroke(replies.status());
  }
  for (const RedisReply& reply : *replies) {
    if (reply.is_error()) {
      const auto refusal =
          absl::FailedPreconditionError("the source answered its subscriber: " + reply.text);
      return reply.error_code() == "NOPERM" ? refusal : NotificationsBroke(refusal);
    }
    awaits_pong_ &= reply[0].text != "pong";
    if (reply[0].text != "pmessage" || !reply[2].text.starts_with(kKeyspaceChannel)) {
      continue;
    }
    const auto rest = std::string_view(reply[2].text).substr(kKeyspaceChannel.size());  // "0__:key"
    const auto database = ParseRedisNumber(rest.substr(0, rest.find('_')));
    const std::string_view key = rest.substr(rest.find(':') + 1);
    if (database && !IsTemporaryKey(key) &&
        keys_[static_cast<uint32_t>(*database)].emplace(key).second) {
      bytes_ += key.size() + kChangedKeyOverheadBytes;
    }
  }
  if (bytes_ > kChangedKeysBytesMax) {
    return absl::AbortedError(
        fmt::format("the names of changed keys exceed {} MiB", kChangedKeysBytesMax >> 20));
  }
  return replies->size();
}

absl::Status ChangedKeys::Poll() {
  for (const auto& connection : connections_) {
    size_t count = 1;
    for (int i = 0; i < kNotificationReadsMax && count > 0; ++i) {
      const auto read = Read(*connection, 0);
      if (!read.ok()) {
        connections_.clear();
        return read.status();
      }
      count = *read;
    }
  }
  return absl::OkStatus();
}

// The answer to a PING follows all earlier notifications.
absl::Status ChangedKeys::CatchUp() {
  for (const auto& connection : connections_) {
    connection->Send({"PING"});
    for (awaits_pong_ = true; awaits_pong_;) {
      RETURN_IF_ERROR(Read(*connection, 1).status());
    }
  }
  return absl::OkStatus();
}

absl::Status ChangedKeys::Drain(const VisitRedisKeys& visit) {
  RETURN_IF_ERROR(CatchUp());
  bytes_ = 0;
  for (auto& [database, keys] : std::exchange(keys_, {})) {
    while (!keys.empty()) {
      std::vector<std::string> batch;
      while (!keys.empty() && batch.size() < kCopyBatchKeys) {
        batch.push_back(std::move(keys.extract(keys.begin()).value()));
      }
      RETURN_IF_ERROR(visit(database, batch));
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
