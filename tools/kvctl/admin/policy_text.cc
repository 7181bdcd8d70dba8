#include "tools/kvctl/admin/policy_text.h"

#include <algorithm>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "fmt/format.h"
#include "quorate/explain.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

constexpr std::string_view kQuorumNumbers = "1234567";

}  // namespace

std::string_view NameOf(client::Replication replication) {
  switch (replication) {
    case client::Replication::kQuorum:
      return "quorum";
    case client::Replication::kDefault:
    case client::Replication::kRaft:
      break;
  }
  return "raft";
}

std::string_view NameOf(client::Durability durability) {
  return durability == client::Durability::kBuffered ? "buffered" : "fsync";
}

std::string_view NameOf(client::ReadMode read) {
  switch (read) {
    case client::ReadMode::kBounded:
      return "bounded";
    case client::ReadMode::kSession:
      return "session";
    case client::ReadMode::kAny:
      return "any";
    case client::ReadMode::kDefault:
    case client::ReadMode::kLinearizable:
      break;
  }
  return "linearizable";
}

std::optional<client::ReadMode> ReadModeOf(std::string_view text) {
  for (const client::ReadMode mode : {client::ReadMode::kLinearizable, client::ReadMode::kBounded,
                                      client::ReadMode::kSession, client::ReadMode::kAny}) {
    if (text == NameOf(mode)) {
      return mode;
    }
  }
  return std::nullopt;
}

absl::StatusOr<std::chrono::milliseconds> StalenessBoundOf(std::string_view text) {
  const auto bound = ParseDuration(text);
  if (!bound || *bound < std::chrono::milliseconds(1) || *bound > std::chrono::hours(1)) {
    return absl::InvalidArgumentError("--staleness-bound: a time such as 500ms or 5s, 1ms to 1h");
  }
  return std::chrono::floor<std::chrono::milliseconds>(*bound);
}

std::string_view NameOf(client::QuorumSize size) {
  switch (size) {
    case client::QuorumSize::kDefault:
    case client::QuorumSize::kQuorum:
      return "quorum";
    case client::QuorumSize::kAll:
      return "all";
    case client::QuorumSize::kLocal:
      return "local";
    case client::QuorumSize::kEach:
      return "each";
    default:
      return kQuorumNumbers.substr(static_cast<size_t>(size) - 1, 1);
  }
}

std::optional<client::QuorumSize> QuorumSizeOf(std::string_view text) {
  if (text == "one") {
    return client::QuorumSize::kOne;
  }
  using enum client::QuorumSize;
  for (const client::QuorumSize size : {kQuorum, kAll, kLocal, kEach}) {
    if (text == NameOf(size)) {
      return size;
    }
  }
  const size_t number = text.size() == 1 ? kQuorumNumbers.find(text) : std::string_view::npos;
  if (number == std::string_view::npos) {
    return std::nullopt;
  }
  return static_cast<client::QuorumSize>(number + 1);
}

std::string_view NameOf(client::LeaseUse lease) {
  return lease == client::LeaseUse::kOn ? "on" : "off";
}

std::string_view NameOf(client::ReplicaRole role) {
  switch (role) {
    case client::ReplicaRole::kFollower:
      return "follower";
    case client::ReplicaRole::kCandidate:
      return "candidate";
    case client::ReplicaRole::kLeader:
      return "leader";
    case client::ReplicaRole::kOwner:
      return "owner";
    case client::ReplicaRole::kUnspecified:
      break;
  }
  return "none";
}

namespace {

int64_t TtlMsOf(const client::KeyspaceInfo& keyspace) {
  return keyspace.policy.ttl.value_or(client::kNeverExpires).count();
}

Json SettingJson(const KeyspaceSetting& setting, uint64_t value) {
  switch (setting.syntax) {
    case KeyspaceSetting::Syntax::kChoice:
      return setting.Choices().at(value - 1);
    case KeyspaceSetting::Syntax::kQuorum:
      return NameOf(static_cast<client::QuorumSize>(value));
    case KeyspaceSetting::Syntax::kSwitch:
      return value != 0;
    default:
      return value;
  }
}

}  // namespace

Json KeyspaceJson(const client::KeyspaceInfo& keyspace) {
  kv::v1::KeyspacePolicy policy;
  client::ToWire(keyspace.policy, &policy);
  Json json = {{"name", keyspace.name}, {"id", keyspace.id}};
  // The settings that a keyspace may lack come last.
  Json tail = {{"policy_epoch", keyspace.policy_epoch}, {"era", keyspace.era}};
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    const uint64_t value = setting.GetOrDefault(policy);
    if (setting.AppliesTo(policy) &&
        (value != 0 || setting.syntax == KeyspaceSetting::Syntax::kSwitch)) {
      (setting.IsOptional() ? tail : json)[std::string(setting.name)] = SettingJson(setting, value);
    }
  }
  json.update(tail);
  if (!policy.regions().empty()) {
    json["regions"] = RegionsText(policy.regions());
    json["home"] = policy.regions(0).name();
  }
  if (!policy.read_replicas().empty()) {
    json["read_replicas"] = RegionsText(policy.read_replicas());
  }
  return json;
}

Json GuaranteesJson(const client::KeyspaceInfo& keyspace) {
  Json json;
  // While replicas are being added, only those that all partitions have can be promised.
  client::Policy promised = keyspace.policy;
  for (const client::Partition& partition : keyspace.partitions) {
    promised.replicas =
        std::min(promised.replicas, static_cast<uint32_t>(partition.replicas.size()));
  }
  if (promised != keyspace.policy) {
    json["replicas_so_far"] = promised.replicas;
  }
  const client::PolicyExplanation explained = client::Explain(promised);
  json["pacelc"] = explained.pacelc;
  json["during_partition"] = explained.during_partition;
  json["read_cost"] = explained.read_cost;
  json["write_cost"] = explained.write_cost;
  json["survives"] = explained.survives;
  if (!explained.expiry.empty()) {
    json["expiry"] = explained.expiry;
  }
  if (!explained.eviction.empty()) {
    json["eviction"] = explained.eviction;
  }
  if (!explained.changes.empty()) {
    json["changes"] = explained.changes;
  }
  return json;
}

Table KeyspaceTable(const std::vector<client::KeyspaceInfo>& keyspaces) {
  const bool with_ttl = std::any_of(keyspaces.begin(), keyspaces.end(),
                                    [](const auto& keyspace) { return TtlMsOf(keyspace) > 0; });
  std::vector<std::string> columns = {"keyspace", "replication", "replicas", "partitions",
                                      "read",     "durability",  "lease"};
  if (with_ttl) {
    columns.emplace_back("ttl");
  }
  const bool with_routing = std::ranges::any_of(keyspaces, [](const auto& keyspace) {
    return keyspace.policy.routing == client::Routing::kRedis ||
           keyspace.policy.routing == client::Routing::kRedisCluster;
  });
  if (with_routing) {
    columns.emplace_back("routing");
  }
  const bool with_regions = std::ranges::any_of(
      keyspaces, [](const auto& keyspace) { return !keyspace.policy.regions.empty(); });
  if (with_regions) {
    columns.emplace_back("regions");
  }
  Table table(std::move(columns));
  for (const auto& keyspace : keyspaces) {
    const client::Policy& policy = keyspace.policy;
    const bool quorum = policy.replication == client::Replication::kQuorum;
    const std::string_view read = quorum && policy.atomic == true ? "linearizable"
                                  : quorum                        ? NameOf(policy.read_quorum)
                                                                  : NameOf(policy.read);
    std::vector<std::string> row = {keyspace.name,
                                    std::string(NameOf(policy.replication)),
                                    fmt::to_string(policy.replicas),
                                    fmt::to_string(policy.partitions),
                                    std::string(read),
                                    std::string(NameOf(policy.durability)),
                                    std::string(quorum ? "-" : NameOf(policy.lease))};
    if (with_ttl) {
      row.push_back(TtlText(policy.ttl));
    }
    if (with_routing) {
      row.push_back(client::PrintedText(policy.routing));
    }
    if (with_regions) {
      row.push_back(policy.regions.empty() ? "any" : client::RegionsText(policy.regions));
    }
    table.Add(std::move(row));
  }
  return table;
}

const std::vector<std::string>& ReadModeNames() {
  static const std::vector<std::string> names = {"linearizable", "bounded", "session", "any"};
  return names;
}

const std::vector<std::string>& QuorumNames() {
  static const std::vector<std::string> names = {"one", "quorum", "all", "local", "each", "1",
                                                 "2",   "3",      "4",   "5",     "6",    "7"};
  return names;
}

std::string SettingsText(const client::ClusterSettings& settings) {
  const auto after = settings.replace_after.value_or(std::chrono::milliseconds(0)).count();
  const auto keep = settings.keep_dropped.value_or(std::chrono::milliseconds(0)).count();
  return fmt::format("balance {}, replace after {}, keep dropped {}",
                     settings.balance.value_or(false) ? "on" : "off",
                     after == 0 ? "never" : DurationText(static_cast<uint64_t>(after)),
                     DurationText(static_cast<uint64_t>(keep)));
}

Json SettingsJson(const client::ClusterSettings& settings) {
  return {
      {"balance", settings.balance.value_or(false)},
      {"replace_after_ms", settings.replace_after.value_or(std::chrono::milliseconds(0)).count()},
      {"keep_dropped_ms", settings.keep_dropped.value_or(std::chrono::milliseconds(0)).count()}};
}

}  // namespace quorate::kvctl
