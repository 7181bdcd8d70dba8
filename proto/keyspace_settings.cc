#include "proto/keyspace_settings.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/api_limits.h"
#include "common/check.h"

namespace quorate {
namespace {

using google::protobuf::FieldDescriptor;
using kv::v1::KeyspacePolicy;
using Alter = KeyspaceSetting::Alter;
using ForRedis = KeyspaceSetting::ForRedis;
using Syntax = KeyspaceSetting::Syntax;

constexpr std::string_view kRaftIsAtomic = "raft always uses a majority and is atomic";
constexpr std::string_view kQuorumReads =
    "with quorum, read_quorum and atomic decide what a read may return";

constexpr KeyspaceSetting kSettings[] = {
    {.name = "replication",
     .flag = "--replication",
     .help = "raft has leaders and is linearizable; quorum has no leaders",
     .default_value = kv::v1::REPLICATION_RAFT,
     .alter = Alter::kByOwnCall},
    {.name = "replicas",
     .flag = "--replicas",
     .help = "copies of each key: 1, 3, 5 or 7; with quorum, 1 to 7",
     .syntax = Syntax::kCount,
     .default_value = kReplicasDefault,
     .alter = Alter::kByOwnCall},
    {.name = "read_quorum",
     .flag = "--read",
     .help = "how many replicas must answer a read",
     .syntax = Syntax::kQuorum,
     .default_value = kv::v1::QUORUM_SIZE_QUORUM,
     .alter = Alter::kHigherValue,
     .only = kv::v1::REPLICATION_QUORUM,
     .otherwise = kRaftIsAtomic},
    {.name = "write_quorum",
     .flag = "--write",
     .help = "how many replicas must store a write",
     .syntax = Syntax::kQuorum,
     .default_value = kv::v1::QUORUM_SIZE_QUORUM,
     .alter = Alter::kHigherValue,
     .only = kv::v1::REPLICATION_QUORUM,
     .otherwise = kRaftIsAtomic},
    {.name = "atomic",
     .flag = "--atomic,!--no-atomic",
     .help = "whether each key is linearizable; on by default if the other settings allow it",
     .syntax = Syntax::kSwitch,
     .alter = Alter::kHigherValue,
     .only = kv::v1::REPLICATION_QUORUM,
     .otherwise = kRaftIsAtomic,
     .was_plain_field = true},
    {.name = "on_partition",
     .flag = "--on-partition",
     .help = "if too few replicas are reachable, strict refuses and sloppy uses other nodes",
     .default_value = kv::v1::ON_PARTITION_STRICT,
     .alter = Alter::kLowerValue,
     .only = kv::v1::REPLICATION_QUORUM,
     .otherwise = "with raft the side with a majority goes on"},
    {.name = "conflict",
     .flag = "--conflict",
     .help = "lww keeps the last of concurrent writes, and siblings keeps all",
     .default_value = kv::v1::CONFLICT_LWW,
     .only = kv::v1::REPLICATION_QUORUM,
     .otherwise = "raft orders all writes, so they never conflict"},
    {.name = "partitions",
     .flag = "--partitions",
     .help = "a power of two from 1 to 4096",
     .syntax = Syntax::kCount,
     .default_value = kPartitionsDefault,
     .alter = Alter::kByOwnCall},
    {.name = "routing",
     .flag = "--routing",
     .help = "whether a key's {hash tag} or the whole key chooses its partition; redis (one "
             "partition) and redis-cluster serve only Redis clients",
     .default_value = kv::v1::ROUTING_TAG},
    {.name = "read",
     .flag = "--read",
     .help = "how stale a read may be",
     .default_value = kv::v1::READ_MODE_LINEARIZABLE,
     .alter = Alter::kNewValue,
     .only = kv::v1::REPLICATION_RAFT,
     .otherwise = kQuorumReads},
    {.name = "staleness_bound_ms",
     .flag = "--staleness-bound",
     .help = "the limit for --read bounded, such as 500ms",
     .syntax = Syntax::kStaleness,
     .max = kStalenessBoundMsMax,
     .max_text = "an hour",
     .alter = Alter::kLowerValue,
     .only = kv::v1::REPLICATION_RAFT,
     .otherwise = kQuorumReads},
    {.name = "durability",
     .flag = "--durability",
     .help = "buffered acknowledges writes before their fsync",
     .default_value = kv::v1::DURABILITY_FSYNC,
     .alter = Alter::kLowerValue},
    {.name = "lease",
     .flag = "--lease",
     .help = "on saves reads a round trip, but a paused clock can then make them stale",
     .default_value = kv::v1::LEASE_USE_ON,  // for old logs; requests get off (keyspace_policy.h)
     .alter = Alter::kHigherValue,
     .only = kv::v1::REPLICATION_RAFT},
    {.name = "value_bytes_max",
     .flag = "--value-bytes-max",
     .help = "the largest value, up to 16MiB",
     .syntax = Syntax::kSize,
     .default_value = kValueBytesDefault,
     .max = kValueBytesMax,
     .max_text = "16 MiB",
     .alter = Alter::kLowerValue},
    {.name = "ttl_ms",
     .flag = "--ttl",
     .help = "later writes without their own ttl expire after this time",
     .syntax = Syntax::kTtl,
     .max = kTtlMsMax,
     .max_text = "100 years",
     .alter = Alter::kNewValue,
     .for_redis = ForRedis::kNever},
    {.name = "changes_ms",
     .flag = "--changes",
     .help = "how far back a watch can resume; each write is stored twice for that time",
     .syntax = Syntax::kRetention,
     .min = 1000,
     .max = kTtlMsMax,
     .max_text = "100 years",
     .alter = Alter::kHigherValue,
     .only = kv::v1::REPLICATION_RAFT,
     .otherwise = "owners have no common order of changes",
     .for_redis = ForRedis::kNever},
    {.name = "split_above_bytes",
     .flag = "--split-above",
     .help = "add partitions when the average one is larger than this",
     .syntax = Syntax::kSizeOrNever,
     .min = 1 << 20,
     .max = uint64_t{1} << 50,
     .max_text = "1024 TiB",
     .alter = Alter::kNewValue,
     .for_redis = ForRedis::kNever},
    {.name = "scripts",
     .flag = "--scripts",
     .help = "in a Redis keyspace: on allows Lua scripts, and needs admin on *",
     .alter = Alter::kHigherValue,
     .for_redis = ForRedis::kOnly},
    {.name = "evict",
     .flag = "--evict",
     .help = "make it a cache, which deletes the least recently or least frequently used keys"},
    {.name = "budget_bytes",
     .flag = "--budget",
     .help = "for a cache: the total size of keys and values, such as 10GiB",
     .syntax = Syntax::kLargeSize,
     .max = uint64_t{1} << 50,
     .max_text = "1024 TiB",
     .alter = Alter::kNewValue,
     .only_for_caches = true},
    {.name = "evict_only_ttl",
     .flag = "--evict-only-ttl,!--no-evict-only-ttl",
     .help = "for a cache: whether keys without a ttl are spared",
     .syntax = Syntax::kSwitch,
     .alter = Alter::kNewValue,
     .only_for_caches = true},
};

const FieldDescriptor* FieldOf(const KeyspaceSetting& setting) {
  return KeyspacePolicy::descriptor()->FindFieldByName(std::string(setting.name));
}

}  // namespace

std::span<const KeyspaceSetting> KeyspaceSettings() { return kSettings; }

const KeyspaceSetting& KeyspaceSettingNamed(std::string_view name) {
  const auto* found = std::ranges::find(kSettings, name, &KeyspaceSetting::name);
  QUORATE_CHECK(found != std::end(kSettings)) << name;
  return *found;
}

uint64_t KeyspaceSetting::Get(const KeyspacePolicy& policy) const {
  const auto* fields = KeyspacePolicy::GetReflection();
  switch (const FieldDescriptor* field = FieldOf(*this); field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_ENUM:
      return static_cast<uint32_t>(fields->GetEnumValue(policy, field));
    case FieldDescriptor::CPPTYPE_BOOL:
      return fields->GetBool(policy, field) ? 1 : 0;
    case FieldDescriptor::CPPTYPE_UINT32:
      return fields->GetUInt32(policy, field);
    default:
      return fields->GetUInt64(policy, field);
  }
}

uint64_t KeyspaceSetting::GetOrDefault(const KeyspacePolicy& policy) const {
  const uint64_t value = Get(policy);
  return value == 0 ? default_value : value;
}

bool KeyspaceSetting::IsGivenIn(const KeyspacePolicy& policy) const {
  return KeyspacePolicy::GetReflection()->HasField(policy, FieldOf(*this));
}

void KeyspaceSetting::Set(uint64_t value, KeyspacePolicy* policy) const {
  const auto* fields = KeyspacePolicy::GetReflection();
  switch (const FieldDescriptor* field = FieldOf(*this); field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_ENUM:
      return fields->SetEnumValue(policy, field, static_cast<int>(value));
    case FieldDescriptor::CPPTYPE_BOOL:
      return fields->SetBool(policy, field, value != 0);
    case FieldDescriptor::CPPTYPE_UINT32:
      return fields->SetUInt32(policy, field, static_cast<uint32_t>(value));
    default:
      return fields->SetUInt64(policy, field, value);
  }
}

bool KeyspaceSetting::IsOptional() const {
  return FieldOf(*this)->has_presence() && !was_plain_field;
}

bool KeyspaceSetting::AppliesTo(const KeyspacePolicy& policy) const {
  if (IsRedisCluster(policy) && name == "split_above_bytes") {
    return true;  // only a standalone Redis has a fixed number of partitions
  }
  if (for_redis == (IsRedis(policy) ? ForRedis::kNever : ForRedis::kOnly) ||
      (only_for_caches && !IsCache(policy))) {
    return false;
  }
  return only == kv::v1::REPLICATION_UNSPECIFIED ||
         (only == kv::v1::REPLICATION_QUORUM) ==
             (policy.replication() == kv::v1::REPLICATION_QUORUM);
}

std::vector<std::string> KeyspaceSetting::Choices() const {
  std::vector<std::string> words;
  const auto* values = FieldOf(*this)->enum_type();
  for (int i = 1; values != nullptr && i < values->value_count(); ++i) {
    const size_t prefix = values->value(0)->name().rfind("UNSPECIFIED");
    words.push_back(absl::AsciiStrToLower(values->value(i)->name().substr(prefix)));
    std::ranges::replace(words.back(), '_', '-');
  }
  return words;
}

void ClearZeroSettings(KeyspacePolicy* policy) {
  for (const KeyspaceSetting& setting : kSettings) {
    if (setting.Get(*policy) == 0) {
      KeyspacePolicy::GetReflection()->ClearField(policy, FieldOf(setting));
    }
  }
}

void KeepMissingSettings(const KeyspacePolicy& current, KeyspacePolicy* policy) {
  if (IsRedis(current) && policy->routing() == kv::v1::ROUTING_UNSPECIFIED) {
    policy->set_routing(current.routing());
  }
  if (policy->regions().empty()) {
    *policy->mutable_regions() = current.regions();
  }
  if (policy->read_replicas().empty()) {
    *policy->mutable_read_replicas() = current.read_replicas();
  }
  if (HasRegionalQuorums(current) && policy->read_quorum() == kv::v1::QUORUM_SIZE_UNSPECIFIED) {
    policy->set_read_quorum(current.read_quorum());
  }
  if (HasRegionalQuorums(current) && policy->write_quorum() == kv::v1::QUORUM_SIZE_UNSPECIFIED) {
    policy->set_write_quorum(current.write_quorum());
  }
  for (const KeyspaceSetting& setting : kSettings) {
    if (setting.IsOptional() && !setting.IsGivenIn(*policy)) {
      setting.Set(setting.Get(current), policy);
    }
  }
}

}  // namespace quorate
