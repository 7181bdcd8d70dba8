// INFO, CONFIG, COMMAND and the others with which tools examine a server.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "proto/keyspace_settings.h"
#include "server/front/resp/session_call.h"
#include "server/redis/glob.h"

namespace quorate::resp {
namespace {

using NamedTexts = std::vector<std::pair<std::string_view, std::string>>;

std::string MaxMemoryPolicy(const kv::v1::KeyspacePolicy& policy) {
  return policy.evict() == kv::v1::EVICTION_UNSPECIFIED
             ? "noeviction"
             : fmt::format("{}-{}", policy.evict_only_ttl() ? "volatile" : "allkeys",
                           policy.evict() == kv::v1::EVICTION_LFU ? "lfu" : "lru");
}

NamedTexts InfoSections(const SessionCall& call) {
  const PortOptions& options = call.port.options();
  const Port::Metrics& metrics = call.port.metrics();
  const kv::v1::KeyspacePolicy& policy = call.keyspace.policy();
  const Duration uptime = call.port.clock().Now() - call.port.started();
  const size_t memory = options.entry->admission().memory_bytes();
  return {
      {"Server", fmt::format("redis_version:{}\r\nquorate_version:{}\r\nquorate_keyspace:{}\r\n"
                             "redis_mode:{}\r\nos:Linux\r\narch_bits:64\r\ntcp_port:{}\r\n"
                             "uptime_in_seconds:{}\r\nuptime_in_days:{}\r\n",
                             kRedisVersion, options.version, call.client.keyspace,
                             IsRedisCluster(policy) ? "cluster" : "standalone", options.number,
                             uptime / std::chrono::seconds(1), uptime / std::chrono::days(1))},
      {"Clients",
       fmt::format("connected_clients:{}\r\nmaxclients:{}\r\nblocked_clients:{}\r\n",
                   metrics.connections.value(), options.connections_max, metrics.blocked.value())},
      {"Memory", fmt::format("used_memory:{0}\r\nused_memory_human:{1}M\r\nused_memory_rss:{0}\r\n"
                             "maxmemory:{2}\r\nmaxmemory_policy:{3}\r\n",
                             memory, memory >> 20, policy.budget_bytes(), MaxMemoryPolicy(policy))},
      {"Persistence",
       "loading:0\r\nrdb_bgsave_in_progress:0\r\naof_enabled:1\r\n"
       "aof_rewrite_in_progress:0\r\n"},
      {"Stats", fmt::format("total_connections_received:{}\r\ntotal_commands_processed:{}\r\n"
                            "rejected_connections:{}\r\nevicted_clients:{}\r\n",
                            metrics.accepted.value(), metrics.commands.value(),
                            metrics.refused.value(), metrics.dropped.value())},
      {"Replication", "role:master\r\nconnected_slaves:0\r\n"},
      {"Cluster", fmt::format("cluster_enabled:{:d}\r\n", IsRedisCluster(policy))},
      // Only the leader can count keys, and clients wait for INFO whenever they connect.
      {"Keyspace", ""},
  };
}

absl::Status Info(const SessionCall& call) {
  const auto asks_for = [&call](std::string_view name) {
    return std::ranges::any_of(call.arguments.subspan(1), [name](std::string_view argument) {
      return redis::IsKeyword(argument, name);
    });
  };
  const bool all = call.arguments.size() == 1 || asks_for("all") || asks_for("default") ||
                   asks_for("everything");
  std::string text;
  for (const auto& [name, lines] : InfoSections(call)) {
    if (all || asks_for(redis::LowerCase(name))) {
      text += fmt::format("{}# {}\r\n{}", text.empty() ? "" : "\r\n", name, lines);
    }
  }
  call.reply().Verbatim(text);
  return absl::OkStatus();
}

NamedTexts ConfigParameters(const SessionCall& call) {
  const kv::v1::KeyspacePolicy& policy = call.keyspace.policy();
  return {{"appendfsync", policy.durability() == kv::v1::DURABILITY_BUFFERED ? "no" : "always"},
          {"appendonly", "yes"},
          {"cluster-enabled", IsRedisCluster(policy) ? "yes" : "no"},
          {"cluster-require-full-coverage", "no"},
          {"databases", std::to_string(IsRedisCluster(policy) ? 1 : redis::kDatabases)},
          {"maxclients", std::to_string(call.port.options().connections_max)},
          {"maxmemory", std::to_string(policy.budget_bytes())},
          {"maxmemory-policy", MaxMemoryPolicy(policy)},
          {"notify-keyspace-events", ""},
          {"port", std::to_string(call.port.options().number)},
          {"save", ""},
          {"timeout", "0"}};
}

// Redis's defaults for its encodings, which mean nothing here.
NamedTexts EncodingParameters() {
  return {{"hash-max-listpack-entries", "512"}, {"hash-max-listpack-value", "64"},
          {"hash-max-ziplist-entries", "512"},  {"hash-max-ziplist-value", "64"},
          {"list-compress-depth", "0"},         {"list-max-listpack-size", "-2"},
          {"list-max-ziplist-size", "-2"},      {"set-max-intset-entries", "512"},
          {"stream-node-max-bytes", "4096"},    {"stream-node-max-entries", "100"},
          {"zset-max-listpack-entries", "128"}, {"zset-max-listpack-value", "64"},
          {"zset-max-ziplist-entries", "128"},  {"zset-max-ziplist-value", "64"}};
}

absl::Status ConfigGet(const SessionCall& call) {
  constexpr size_t kPatternBytesMax = 256;
  NamedTexts found = ConfigParameters(call);
  std::ranges::move(EncodingParameters(), std::back_inserter(found));
  std::erase_if(found, [&call](const auto& parameter) {
    return std::ranges::none_of(call.arguments.subspan(2), [&parameter](std::string_view pattern) {
      return pattern.size() <= kPatternBytesMax &&
             redis::GlobMatches(redis::LowerCase(pattern), parameter.first);
    });
  });
  call.reply().Map(found.size());
  for (const auto& [name, value] : found) {
    call.reply().Bulk(name);
    call.reply().Bulk(value);
  }
  return absl::OkStatus();
}

// It accepts only what changes no behaviour: current values, and the tuning of Redis's encodings.
absl::Status ConfigSet(const SessionCall& call) {
  if (call.arguments.size() % 2 != 0) {
    return redis::SyntaxError();
  }
  const NamedTexts current = ConfigParameters(call);
  for (size_t i = 2; i < call.arguments.size(); i += 2) {
    const std::string name = redis::LowerCase(call.arguments[i].substr(0, 128));
    const bool is_encoding =
        std::ranges::any_of(std::array{"-max-ziplist-", "-max-listpack-", "-max-intset-",
                                       "list-compress-", "stream-node-"},
                            [&name](const char* part) { return name.contains(part); });
    if (!is_encoding &&
        std::ranges::count(current, NamedTexts::value_type(name, call.arguments[i + 1])) == 0) {
      return redis::CommandError(fmt::format(
          "ERR CONFIG SET failed: it cannot change '{}' in Quorate; see `kvctl keyspace alter "
          "--help`",
          name));
    }
  }
  return absl::OkStatus();
}

void DescribeCommand(const redis::CommandSpec& spec, redis::ReplyWriter reply) {
  using enum redis::CommandSpec::Flag;
  const bool is_pubsub = spec.group == "pubsub";
  const bool plain =
      !is_pubsub && !spec.Has(kRunsScript) && !spec.Has(kSession) && !spec.Has(kNoScript);
  std::vector<std::pair<std::string_view, bool>> flags = {
      {spec.access == internal::v1::REDIS_ACCESS_READ ? "readonly" : "write", plain},
      {"denyoom", plain && spec.access == internal::v1::REDIS_ACCESS_STORE},
      {"pubsub", is_pubsub},
      {"noscript", spec.Has(kNoScript)},
      {"blocking", spec.Has(kMayBlock)},
      {"no_auth", spec.Has(kBeforeAuth)},
      {"movablekeys", spec.keys.count_at != 0 || spec.Has(kNamesStreams)}};
  std::erase_if(flags, [](const auto& flag) { return !flag.second; });
  reply.Array(10);
  reply.Bulk(spec.name);
  reply.Integer(spec.arity);
  reply.Set(flags.size());
  for (const auto& flag : flags) {
    reply.Simple(flag.first);
  }
  for (const int position : {spec.keys.first, spec.keys.last, spec.keys.step}) {
    reply.Integer(position);
  }
  for (int i = 0; i < 4; ++i) {  // categories, tips, key specifications and subcommands
    reply.Set(0);
  }
}

absl::Status CommandInfo(const SessionCall& call) {
  if (call.arguments.size() <= 2) {
    call.reply().Array(redis::CommandTable().size());
    for (const redis::CommandSpec& spec : redis::CommandTable()) {
      DescribeCommand(spec, call.reply());
    }
    return absl::OkStatus();
  }
  call.reply().Array(call.arguments.size() - 2);
  for (const std::string_view name : call.arguments.subspan(2)) {
    const redis::CommandSpec* const spec = redis::FindCommand(name);
    spec == nullptr ? call.reply().Null() : DescribeCommand(*spec, call.reply());
  }
  return absl::OkStatus();
}

absl::Status CommandCount(const SessionCall& call) {
  call.reply().Integer(std::ssize(redis::CommandTable()));
  return absl::OkStatus();
}

absl::Status CommandList(const SessionCall& call) {
  call.reply().Array(redis::CommandTable().size());
  for (const redis::CommandSpec& spec : redis::CommandTable()) {
    call.reply().Bulk(spec.name);
  }
  return absl::OkStatus();
}

absl::Status CommandGetKeys(const SessionCall& call) {
  if (!redis::CheckCommand(call.arguments.subspan(2)).ok()) {
    return redis::CommandError(redis::FindCommand(call.arguments[2]) == nullptr
                                   ? "ERR Invalid command specified"
                                   : "ERR Invalid number of arguments specified for command");
  }
  internal::v1::RedisCommand command;
  for (const std::string_view argument : call.arguments.subspan(2)) {
    command.add_arguments(std::string(argument));
  }
  std::vector<std::string_view> keys;
  redis::ForEachKey(command,
                    [&keys](const auto&, uint32_t, std::string_view key) { keys.push_back(key); });
  call.reply().Array(keys.size());
  for (const std::string_view key : keys) {
    call.reply().Bulk(key);
  }
  return keys.empty() ? redis::CommandError("ERR The command has no key arguments")
                      : absl::OkStatus();
}

// It reports the further replicas that any acknowledged write is sure to have reached.
absl::Status WaitForReplicas(const SessionCall& call) {
  RETURN_IF_ERROR(redis::ParseInteger(call.arguments[1]).status());
  if (const auto timeout = redis::ParseInteger(call.arguments[2]); timeout.value_or(-1) < 0) {
    return redis::CommandError(timeout.ok() ? "ERR timeout is negative"
                                            : "ERR timeout is not an integer or out of range");
  }
  const kv::v1::KeyspacePolicy& policy = call.keyspace.policy();
  const bool is_raft = policy.replication() != kv::v1::REPLICATION_QUORUM;
  // After the policy has asked for more replicas, the partitions take time to get them.
  auto replicas = static_cast<int>(policy.replicas());
  for (const kv::v1::PartitionPlacement& partition : call.keyspace.partitions()) {
    replicas = std::min(replicas, partition.replicas_size());
  }
  call.reply().Integer(is_raft ? replicas / 2 : 0);
  return absl::OkStatus();
}

absl::Status EmptyMap(const SessionCall& call) {
  call.reply().Map(0);
  return absl::OkStatus();
}

}  // namespace

// COMMAND DOCS is missing on purpose: redis-cli then uses its own help texts.
std::span<const SessionCommand> ServerCommands() {
  static constexpr auto kRows = std::to_array<SessionCommand>({
      {"command", "", 1, CommandInfo},
      {"command", "count", 2, CommandCount},
      {"command", "getkeys", -3, CommandGetKeys},
      {"command", "info", -2, CommandInfo},
      {"command", "list", 2, CommandList},
      {"config", "get", -3, ConfigGet},
      {"config", "resetstat", 2, nullptr, kOkReply},
      {"config", "set", -4, ConfigSet, kOkReply},
      {"function", "flush", -2, nullptr, kOkReply},
      {"function", "list", -2, nullptr, kEmptyReply},
      {"info", "", -1, Info},
      {"latency", "histogram", -2, EmptyMap},
      {"latency", "latest", 2, nullptr, kEmptyReply},
      {"module", "list", 2, nullptr, kEmptyReply},
      {"role", "", 1, nullptr, "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n"},
      {"slowlog", "get", -2, nullptr, kEmptyReply},
      {"slowlog", "len", 2, nullptr, ":0\r\n"},
      {"slowlog", "reset", 2, nullptr, kOkReply},
      {"wait", "", 3, WaitForReplicas},
  });
  return kRows;
}

}  // namespace quorate::resp
