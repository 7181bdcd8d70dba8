#include "tools/kvctl/console/redis_browser.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/status_macros.h"
#include "common/tls/token.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/console/shown_value.h"
#include "tools/kvctl/output/ttl_text.h"
#include "tools/kvctl/redis/redis_server.h"

namespace quorate::kvctl {
namespace {

// A silent node costs a whole timeout, and others must still get their turn.
constexpr int kBrowserTimeoutsMax = 3;
constexpr size_t kBrowsedPageBytesMax = size_t{8} << 20;
constexpr uint64_t kBrowsedNamesOfASearch = 1000;

// Reaches a keyspace through the Redis ports that nodes announce.
absl::StatusOr<std::unique_ptr<RedisServer>> ReachRedisKeyspace(Context& context,
                                                                const std::string& keyspace,
                                                                size_t turn) {
  const auto cluster = context.client()->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(cluster.status);
  const client::KeyspaceInfo* const found = FindKeyspace(cluster.state, keyspace);
  if (found == nullptr || (found->policy.routing != client::Routing::kRedis &&
                           found->policy.routing != client::Routing::kRedisCluster)) {
    return absl::NotFoundError("no Redis keyspace is named " + keyspace);
  }
  if (keyspace == "default") {
    return absl::FailedPreconditionError(
        "the console cannot show a keyspace named default: in AUTH, that means the port's own");
  }
  std::vector<std::string> addresses;
  for (const client::Node& node : cluster.state.nodes) {
    if (!node.removed && !node.resp_address.empty()) {
      addresses.push_back(node.resp_address);
    }
  }
  if (addresses.empty()) {
    return absl::FailedPreconditionError(
        "no node has a Redis port, through which the console reads these keys; restart a node "
        "with `--resp HOST:6379`");
  }
  const client::Credentials& own = context.options().credentials;
  RedisOptions options{
      .tls = !own.ca_file.empty(),
      .tls_paths = {.ca = own.ca_file, .cert = own.cert_file, .key = own.key_file},
      .tls_name = kNodeName,
      .user = keyspace,
      .password = "none",
      .timeout = std::chrono::ceil<std::chrono::milliseconds>(context.options().timeout)};
  if (!own.token_file.empty()) {
    ASSIGN_OR_RETURN(options.password, ReadTokenFile(own.token_file));
  }
  return std::make_unique<RedisServer>(options, kBrowserTimeoutsMax * options.timeout,
                                       std::move(addresses), turn);
}

// Each call of the page has one.
struct BrowsedDatabase {
  // An error reply is INVALID_ARGUMENT, except WRONGTYPE: a key that was just replaced looks empty.
  absl::StatusOr<std::vector<RedisReply>> Run(const std::vector<RedisCommand>& commands) const {
    std::vector<RedisRequest> requests;
    for (const RedisCommand& command : commands) {
      requests.push_back({.commands = {command}});
    }
    ASSIGN_OR_RETURN(auto replies, server->Run(number, requests));
    for (RedisReply& reply : replies) {
      if (reply.error_code() == "WRONGTYPE") {
        reply = {};
      } else if (reply.is_error()) {
        return absl::InvalidArgumentError(reply.text);
      }
    }
    return replies;
  }
  absl::StatusOr<RedisReply> Call(const RedisCommand& command) const {
    ASSIGN_OR_RETURN(auto replies, Run({command}));
    return std::move(replies[0]);
  }

  RedisServer* server;
  uint32_t number;
};

// The rows that one command returns.
struct BrowsedRows {
  std::vector<std::vector<std::string>> rows{};
  std::string next{};  // the cursor after them; empty at the end
};
// Reads about `count` rows. An empty cursor means the beginning.
using BrowsedSource =
    std::function<absl::StatusOr<BrowsedRows>(const std::string& cursor, uint64_t count)>;

// A command may return more rows than fit. So a page's token is "ROWS_TO_SKIP CURSOR".
absl::StatusOr<BrowsedRows> ReadBrowsedPage(const BrowsedSource& read, const Json& request) {
  const std::string token = request.value("page_token", "");
  const size_t space = token.find(' ');
  size_t skip = 0;
  if (!token.empty() && !absl::SimpleAtoi(token.substr(0, space), &skip)) {
    return absl::InvalidArgumentError("the page token is malformed");
  }
  std::string cursor = token.substr(space + 1);
  BrowsedRows page;
  size_t bytes = 0;
  const auto is_full = [&] {
    return page.rows.size() == kRowsOfAPage || bytes > kBrowsedPageBytesMax;
  };
  bool one_by_one = false;
  for (uint64_t scans = 0; scans < kScansOfAPageMax && !is_full(); ++scans) {
    auto step = read(cursor, one_by_one ? 1 : kRowsOfAPage - page.rows.size());
    if (!step.ok() && !absl::IsUnavailable(step.status()) && !std::exchange(one_by_one, true)) {
      continue;  // large elements can exceed any of several limits
    }
    RETURN_IF_ERROR(step.status());
    for (size_t i = skip; i < step->rows.size(); ++i) {
      if (is_full()) {
        page.next = fmt::format("{} {}", i, cursor);
        return page;
      }
      for (const std::string& cell : page.rows.emplace_back(std::move(step->rows[i]))) {
        bytes += cell.size();
      }
    }
    skip -= std::min(skip, step->rows.size());
    cursor = step->next;
    if (cursor.empty()) {
      return page;
    }
  }
  page.next = fmt::format("{} {}", skip, cursor);
  return page;
}

// Adds a row for each `width` elements of `array`.
void AddBrowsedRows(const RedisReply& array, size_t width, const std::vector<std::string>& start,
                    BrowsedRows* step) {
  for (size_t i = 0; i < array.elements.size(); ++i) {
    (i % width == 0 ? step->rows.emplace_back(start) : step->rows.back()).push_back(array[i].text);
  }
}

// `start` is SCAN, or HSCAN or SSCAN with its key.
BrowsedSource BrowseByCursor(BrowsedDatabase* database, const RedisCommand& start,
                             const std::string& pattern) {
  return [=](const std::string& cursor, uint64_t count) -> absl::StatusOr<BrowsedRows> {
    RedisCommand command = start;
    command.insert(command.end(),
                   {cursor.empty() ? "0" : cursor, "MATCH", pattern.empty() ? "*" : pattern,
                    "COUNT", fmt::to_string(pattern.empty() ? count : kBrowsedNamesOfASearch)});
    ASSIGN_OR_RETURN(const RedisReply reply, database->Call(command));
    BrowsedRows step{.next = reply[0].text == "0" ? "" : reply[0].text};
    AddBrowsedRows(reply[1], start[0] == "HSCAN" ? 2 : 1, {}, &step);
    return step;
  };
}

BrowsedSource BrowseByRank(BrowsedDatabase* database, const std::string& key, bool is_list,
                           const std::string& from) {
  return [=](const std::string& cursor, uint64_t count) -> absl::StatusOr<BrowsedRows> {
    int64_t rank = 0;
    if (const std::string& text = cursor.empty() ? from : cursor;
        !text.empty() && !absl::SimpleAtoi(text, &rank)) {
      return absl::InvalidArgumentError("give a whole number; -1 is the last element");
    }
    ASSIGN_OR_RETURN(const RedisReply size, database->Call({is_list ? "LLEN" : "ZCARD", key}));
    rank = rank < 0 ? std::max<int64_t>(0, size.integer + rank) : std::min(rank, size.integer);
    RedisCommand command = {is_list ? "LRANGE" : "ZRANGE", key, fmt::to_string(rank),
                            fmt::to_string(rank + count - 1)};
    if (!is_list) {
      command.emplace_back("WITHSCORES");
    }
    ASSIGN_OR_RETURN(const RedisReply reply, database->Call(command));
    BrowsedRows step;
    AddBrowsedRows(reply, is_list ? 1 : 2, {""}, &step);
    for (auto& row : step.rows) {
      row[0] = fmt::to_string(rank++);
    }
    step.next = rank < size.integer ? fmt::to_string(rank) : "";
    return step;
  };
}

// Each field is a row, since one entry may have thousands.
BrowsedSource BrowseStream(BrowsedDatabase* database, const std::string& key,
                           const std::string& from) {
  const std::string first = from.empty() ? "-" : from;
  return [=](const std::string& cursor, uint64_t count) -> absl::StatusOr<BrowsedRows> {
    ASSIGN_OR_RETURN(const RedisReply reply,
                     database->Call({"XRANGE", key, cursor.empty() ? first : cursor, "+", "COUNT",
                                     fmt::to_string(count)}));
    BrowsedRows step;
    for (const RedisReply& entry : reply.elements) {
      AddBrowsedRows(entry[1], 2, {entry[0].text}, &step);
    }
    // XRANGE refuses to begin after the highest possible id.
    const std::string& last = reply[count - 1][0].text;
    step.next = last.empty() || last == fmt::format("{0}-{0}", UINT64_MAX) ? "" : "(" + last;
    return step;
  };
}

BrowsedSource BrowseGroups(BrowsedDatabase* database, const std::string& key) {
  return [=](const std::string& /*cursor*/, uint64_t /*count*/) -> absl::StatusOr<BrowsedRows> {
    ASSIGN_OR_RETURN(const RedisReply reply, database->Call({"XINFO", "GROUPS", key}));
    BrowsedRows step;
    for (const RedisReply& group : reply.elements) {
      auto& row = step.rows.emplace_back();
      for (const char* const name : {"name", "consumers", "pending", "lag", "last-delivered-id"}) {
        const RedisReply& fact = group.Field(name);
        row.push_back(fact.type == RedisReply::Type::kInteger ? fmt::to_string(fact.integer)
                                                              : fact.text);
      }
    }
    return step;
  };
}

// Returns type, ttl and size of the keys that still exist. Each row of `keys` is one name.
absl::StatusOr<Json> DescribeBrowsedKeys(BrowsedDatabase* database, const BrowsedRows& keys) {
  const std::map<std::string, std::string> size_commands = {
      {"string", "STRLEN"}, {"hash", "HLEN"},  {"list", "LLEN"},
      {"set", "SCARD"},     {"zset", "ZCARD"}, {"stream", "XLEN"}};
  std::vector<RedisCommand> commands;
  for (const auto& row : keys.rows) {
    commands.push_back({"TYPE", row[0]});
  }
  ASSIGN_OR_RETURN(const auto types, database->Run(commands));
  commands.clear();
  for (size_t i = 0; i < types.size(); ++i) {
    const auto known = size_commands.find(types[i].text);
    commands.push_back({known == size_commands.end() ? "EXISTS" : known->second, keys.rows[i][0]});
    commands.push_back({"PTTL", keys.rows[i][0]});
  }
  ASSIGN_OR_RETURN(const auto facts, database->Run(commands));
  Json entries = Json::array();
  for (size_t i = 0; i < types.size(); ++i) {
    const int64_t ttl_ms = facts[2 * i + 1].integer;
    if (types[i].text != "none" && ttl_ms != -2) {
      entries.push_back(
          {{"key_b64", ToBase64(keys.rows[i][0])},
           {"type", types[i].text},
           {"size", facts[2 * i].integer},
           {"ttl", TimeLeftText(ttl_ms < 0 ? Ttl() : Ttl(std::max<int64_t>(ttl_ms, 1)))}});
    }
  }
  return entries;
}

absl::StatusOr<Json> AnswerRedisScan(BrowsedDatabase* database, const Json& request) {
  const BrowsedSource source = BrowseByCursor(database, {"SCAN"}, request.value("filter", ""));
  ASSIGN_OR_RETURN(const BrowsedRows page, ReadBrowsedPage(source, request));
  ASSIGN_OR_RETURN(Json entries, DescribeBrowsedKeys(database, page));
  return Json{{"entries", std::move(entries)}, {"next_page_token", page.next}};
}

absl::StatusOr<Json> AnswerRedisGet(BrowsedDatabase* database, const Json& request) {
  ASSIGN_OR_RETURN(const std::string key, FromBase64(request.at("key_b64").get<std::string>()));
  ASSIGN_OR_RETURN(Json entries, DescribeBrowsedKeys(database, {.rows = {{key}}}));
  if (!entries.empty() && entries[0]["type"] == "string") {
    ASSIGN_OR_RETURN(const RedisReply value, database->Call({"GET", key}));
    entries[0]["value"] = ShownValue(value.text, kValueLengthShown);
    if (value.is_null()) {
      entries.clear();
    }
  }
  if (entries.empty()) {
    return absl::NotFoundError("this database has no such key");
  }
  return std::move(entries[0]);
}

absl::StatusOr<Json> AnswerRedisRows(BrowsedDatabase* database, const Json& request) {
  ASSIGN_OR_RETURN(const std::string key, FromBase64(request.at("key_b64").get<std::string>()));
  const std::string filter = request.value("filter", "");
  const std::map<std::string, BrowsedSource> sources = {
      {"hash", BrowseByCursor(database, {"HSCAN", key}, filter)},
      {"set", BrowseByCursor(database, {"SSCAN", key}, filter)},
      {"list", BrowseByRank(database, key, /*is_list=*/true, filter)},
      {"zset", BrowseByRank(database, key, /*is_list=*/false, filter)},
      {"stream", BrowseStream(database, key, filter)},
      {"groups", BrowseGroups(database, key)}};
  const auto source = sources.find(request.at("kind").get<std::string>());
  if (source == sources.end()) {
    return absl::InvalidArgumentError("the console cannot show this kind of rows");
  }
  ASSIGN_OR_RETURN(const BrowsedRows page, ReadBrowsedPage(source->second, request));
  Json rows = Json::array();
  for (const auto& row : page.rows) {
    Json& cells = rows.emplace_back(Json::array());
    for (const std::string& cell : row) {
      cells.push_back(ShownValue(cell, kValueLengthShown));
    }
  }
  return Json{{"rows", std::move(rows)}, {"next_page_token", page.next}};
}

}  // namespace

ConsoleCalls RedisBrowserCalls(Context* context) {
  // Calls share the choice of the first node, so that only one waits for a silent node.
  const auto turn = std::make_shared<std::atomic<size_t>>(0);
  const auto in_database = [&](absl::StatusOr<Json> (*answer)(BrowsedDatabase*, const Json&)) {
    return [context, turn, answer](const Json& request) -> Json {
      const auto server = ReachRedisKeyspace(*context, request.at("keyspace"), *turn);
      if (!server.ok()) {
        return ErrorJson("refused", std::string(server.status().message()));
      }
      BrowsedDatabase database{server->get(), request.at("database")};
      auto json = answer(&database, request);
      *turn = database.server->turn();
      return json.ok() ? *std::move(json)
                       : ErrorJson("refused", std::string(json.status().message()));
    };
  };
  return {{"redis_scan", in_database(AnswerRedisScan)},
          {"redis_get", in_database(AnswerRedisGet)},
          {"redis_rows", in_database(AnswerRedisRows)}};
}

absl::Status RunInRedisKeyspace(Context& context, const std::string& keyspace,
                                const std::vector<RedisCommand>& commands) {
  ASSIGN_OR_RETURN(const auto server, ReachRedisKeyspace(context, keyspace, /*turn=*/0));
  return server->Require(/*database=*/0, {.commands = commands}).status();
}

}  // namespace quorate::kvctl
