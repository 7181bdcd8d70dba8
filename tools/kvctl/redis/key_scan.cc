#include "tools/kvctl/redis/key_scan.h"

#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/status_macros.h"
#include "tools/kvctl/redis/key_names.h"
#include "tools/kvctl/redis/redis_url.h"

namespace quorate::kvctl {
namespace {

constexpr uint32_t kQuorateDatabases = 16;

// Returns the databases of a master that may have keys of the scope, and what INFO says of them.
absl::StatusOr<std::map<uint32_t, SourceSize>> ListRedisDatabases(const CopyScope& scope,
                                                                  RedisServer* server,
                                                                  const std::string& node) {
  std::map<uint32_t, SourceSize> databases = {{0, {}}};
  for (uint32_t i = 1; i < kQuorateDatabases && server->is_quorate() && !server->is_cluster();
       ++i) {
    databases[i] = {};
  }
  ASSIGN_OR_RETURN(const RedisReply info,
                   server->Require(0, {.commands = {{"INFO", "keyspace"}}, .node = node}));
  for (const auto line : absl::StrSplit(info.text, "\r\ndb")) {  // "3:keys=5,expires=0"
    const std::pair<std::string, std::string> parts = absl::StrSplit(line, ':');
    std::map<std::string, std::string> fields =
        absl::StrSplit(parts.second, absl::ByAnyChar("=,\r"));
    const auto count = [&fields](const char* name) {
      return ParseRedisNumber(fields[name]).value_or(0);
    };
    if (const auto number = ParseRedisNumber(parts.first)) {
      databases[static_cast<uint32_t>(*number)] = {
          count("keys"), count("subexpiry") + count("keys_with_volatile_items") > 0};
    }
  }
  if (scope.has_one_database) {
    databases = {
        {scope.source_database, databases[scope.DatabaseIn(server, scope.source_database)]}};
  }
  return databases;
}

absl::Status FollowRedisCursor(RedisServer* server, uint32_t database, RedisRequest scan,
                               const std::function<absl::Status(RedisKeys)>& visit) {
  std::string& cursor = scan.commands[0][1];
  do {
    ASSIGN_OR_RETURN(const RedisReply page, server->Require(database, scan));
    cursor = page[0].text;
    if (cursor.empty()) {
      return absl::FailedPreconditionError("SCAN returned no cursor");
    }
    std::vector<std::string> keys;
    for (const RedisReply& key : page[1].elements) {
      if (!IsTemporaryKey(key.text)) {
        keys.push_back(key.text);
      }
    }
    RETURN_IF_ERROR(keys.empty() ? absl::OkStatus() : visit(keys));
  } while (cursor != "0");
  return absl::OkStatus();
}

}  // namespace

absl::Status ScanRedisKeys(const CopyScope& scope, RedisServer* server, const VisitRedisKeys& visit,
                           const std::string& type) {
  RedisCommand scan = {"SCAN",        "0",     "MATCH",
                       scope.pattern, "COUNT", std::to_string(kCopyBatchKeys)};
  if (!type.empty()) {
    scan.insert(scan.end(), {"TYPE", type});
  }
  server->RefreshSlots();
  for (const std::string& node : server->masters()) {
    ASSIGN_OR_RETURN(const auto databases, ListRedisDatabases(scope, server, node));
    for (const auto& [database, size] : databases) {
      RETURN_IF_ERROR(FollowRedisCursor(server, scope.DatabaseIn(server, database),
                                        {.commands = {scan}, .node = node},
                                        std::bind_front(visit, database)));
    }
  }
  return absl::OkStatus();
}

absl::Status ScanExtraRedisKeys(const CopyScope& scope, const VisitRedisKeys& visit) {
  return ScanRedisKeys(scope, scope.target, [&](uint32_t database, RedisKeys keys) {
    std::vector<RedisRequest> requests;
    for (const std::string& key : keys) {
      requests.push_back({key, {{"EXISTS", key}}});
    }
    const auto replies = scope.source->Run(database, requests);
    if (!replies.ok()) {
      return absl::IsOutOfRange(replies.status()) ? visit(database, keys) : replies.status();
    }
    std::vector<std::string> extra;
    for (size_t i = 0; i < keys.size(); ++i) {
      if ((*replies)[i].integer == 0) {
        extra.push_back(keys[i]);
      }
    }
    return visit(database, extra);
  });
}

absl::StatusOr<SourceSize> MeasureSource(const CopyScope& scope) {
  SourceSize total;
  for (const std::string& node : scope.source->masters()) {
    ASSIGN_OR_RETURN(const auto databases, ListRedisDatabases(scope, scope.source, node));
    for (const auto& [database, size] : databases) {
      total.keys += scope.pattern == "*" ? size.keys : 0;
      total.has_field_ttls |= size.has_field_ttls;
    }
  }
  return total;
}

absl::StatusOr<RedisEpoch> ReadRedisEpoch(RedisServer* server) {
  RedisEpoch epoch;
  if (server->is_quorate()) {  // its cursors survive restarts and moves
    return epoch;
  }
  server->RefreshSlots();
  epoch.slots = server->master_by_last_slot();
  for (const std::string& node : server->masters()) {
    ASSIGN_OR_RETURN(const RedisReply info,
                     server->Require(0, {.commands = {{"INFO", "all"}}, .node = node}));
    epoch.run_ids[node] = RedisInfoField(info.text, "run_id");
    epoch.uptimes_s[node] =
        ParseRedisNumber(RedisInfoField(info.text, "uptime_in_seconds")).value_or(0);
    epoch.is_replica = RedisInfoField(info.text, "role") == "slave" && !server->is_cluster();
    for (const char* name :
         {"cmdstat_flushall", "cmdstat_flushdb", "cmdstat_swapdb", "cmdstat_migrate"}) {
      epoch.calls += RedisInfoField(info.text, name) + ";";
    }
  }
  return epoch;
}

absl::Status CheckRedisEpoch(RedisServer* server, const RedisEpoch& epoch, const std::string& end) {
  ASSIGN_OR_RETURN(const RedisEpoch now, ReadRedisEpoch(server));
  if (now.run_ids != epoch.run_ids || now.slots != epoch.slots ||
      now.is_replica != epoch.is_replica) {
    return absl::AbortedError("a master of the " + end + " has changed");
  }
  return now.calls == epoch.calls
             ? absl::OkStatus()
             : absl::AbortedError("the " + end + " ran FLUSHALL, FLUSHDB, SWAPDB or MIGRATE");
}

}  // namespace quorate::kvctl
