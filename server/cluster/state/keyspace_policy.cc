#include "server/cluster/state/keyspace_policy.h"

#include <algorithm>
#include <string>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "google/protobuf/unknown_field_set.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

using kv::v1::KeyspacePolicy;
using Alter = KeyspaceSetting::Alter;

constexpr uint64_t kBudgetBytesMin = 1024;

absl::Status CheckQuorum(const KeyspacePolicy& policy, std::string_view field,
                         kv::v1::QuorumSize size) {
  const uint32_t owners = FewestOwnersIn(size, policy);
  if (owners >= 1 && owners <= policy.replicas()) {
    return absl::OkStatus();
  }
  return InvalidField(std::string(field),
                      fmt::format("must be one, quorum, all, or a number up to the {} replicas",
                                  policy.replicas()));
}

absl::Status CheckQuorumKeyspace(const KeyspacePolicy& policy) {
  const uint32_t replicas = policy.replicas();
  if (replicas > kReplicasMax && !HasRegionalQuorums(policy)) {
    return InvalidField(
        "policy.replicas",
        fmt::format("must be 1 to {}, not {}{}", kReplicasMax, replicas,
                    policy.regions().empty() ? "" : "; local and each quorums allow more"));
  }
  for (const auto& [field, size] : {std::pair("policy.read_quorum", policy.read_quorum()),
                                    std::pair("policy.write_quorum", policy.write_quorum())}) {
    RETURN_IF_ERROR(CheckQuorum(policy, field, size));
  }
  const uint32_t read = FewestOwnersIn(policy.read_quorum(), policy);
  const uint32_t write = FewestOwnersIn(policy.write_quorum(), policy);
  if (policy.atomic() && (read + write <= replicas || 2 * write <= replicas)) {
    return InvalidField(
        "policy.atomic",
        fmt::format(
            "needs every read and write quorum to overlap the last write: read_quorum {} "
            "and write_quorum {} of {} replicas do not; use quorum for both, or --no-atomic",
            read, write, replicas));
  }
  if (policy.atomic() && IsSloppy(policy)) {
    return InvalidField("policy.atomic",
                        "needs on_partition = strict: sloppy quorums on two sides of a network "
                        "partition do not overlap; add --no-atomic");
  }
  if (KeepsSiblings(policy) && policy.value_bytes_max() > kSiblingValueBytesMax) {
    return InvalidField("policy.value_bytes_max",
                        fmt::format("with conflict = siblings at most {} (2 MiB), not {}: all "
                                    "concurrent values of a key are read together",
                                    kSiblingValueBytesMax, policy.value_bytes_max()));
  }
  if (policy.atomic() && KeepsSiblings(policy)) {
    return InvalidField("policy.atomic",
                        "needs conflict = lww: an atomic read returns a single value");
  }
  if (IsBuffered(policy) && (policy.atomic() || KeepsSiblings(policy))) {
    return InvalidField("policy.durability",
                        policy.atomic()
                            ? "atomic needs fsync: an owner that lost power may not know "
                              "the last version any more; add --no-atomic"
                            : "conflict = siblings needs fsync: an owner that lost power "
                              "might give two writes the same id");
  }
  return absl::OkStatus();
}

absl::Status CheckCacheSettings(const KeyspacePolicy& policy) {
  if (!IsCache(policy)) {
    return policy.budget_bytes() == 0 && !policy.evict_only_ttl()
               ? absl::OkStatus()
               : InvalidField(
                     policy.evict_only_ttl() ? "policy.evict_only_ttl" : "policy.budget_bytes",
                     "is for caches, which are created with evict = lru or lfu");
  }
  if (policy.replication() == kv::v1::REPLICATION_QUORUM) {
    return InvalidField("policy.evict", "needs replication = raft; repair would undo evictions");
  }
  return policy.budget_bytes() >= kBudgetBytesMin
             ? absl::OkStatus()
             : InvalidField("policy.budget_bytes",
                            "a cache needs a budget of at least 1 KiB, such as --budget 10GiB");
}

// Checks the rules that a row of the table cannot express.
absl::Status CheckCombination(const KeyspacePolicy& policy) {
  const uint32_t partitions = policy.partitions();
  if (partitions > kPartitionsMax || (partitions & (partitions - 1)) != 0) {
    return InvalidField("policy.partitions", fmt::format("must be a power of two, 1..{}, not {}",
                                                         kPartitionsMax, partitions));
  }
  if (policy.replication() == kv::v1::REPLICATION_QUORUM) {
    return CheckQuorumKeyspace(policy);
  }
  RETURN_IF_ERROR(CheckRaftReplicas(policy.replicas()));
  if (policy.staleness_bound_ms() != 0 && policy.read() != kv::v1::READ_MODE_BOUNDED) {
    return InvalidField("policy.staleness_bound_ms", "is for read = bounded");
  }
  return absl::OkStatus();
}

std::string PathOf(const KeyspaceSetting& setting) {
  return fmt::format("policy.{}", setting.name);
}

// Sets the defaults that depend on routing = redis, and checks what it needs and rules out.
absl::Status CompleteRedisSettings(KeyspacePolicy* policy) {
  if (!IsRedis(*policy)) {
    if (policy->scripts() == kv::v1::SCRIPT_USE_OFF) {
      policy->clear_scripts();
    }
    return policy->scripts() == kv::v1::SCRIPT_USE_ON
               ? InvalidField("policy.scripts", "needs routing = redis or redis-cluster")
               : absl::OkStatus();
  }
  const bool is_cluster = IsRedisCluster(*policy);
  const std::string with = is_cluster ? "with routing = redis-cluster" : "with routing = redis";
  if (policy->replication() == kv::v1::REPLICATION_QUORUM) {
    return InvalidField("policy.replication",
                        "must be raft " + with + ", because a leader runs the commands");
  }
  if (!is_cluster && policy->partitions() > 1) {
    return InvalidField("policy.partitions",
                        "must be 1 with routing = redis, because a command may touch any key; "
                        "redis-cluster allows more");
  }
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (setting.for_redis == KeyspaceSetting::ForRedis::kNever && !setting.AppliesTo(*policy) &&
        setting.Get(*policy) != 0) {
      return InvalidField(PathOf(setting), "cannot be used " + with);
    }
  }
  if (!is_cluster) {
    policy->set_partitions(1);
  }
  if (policy->scripts() == kv::v1::SCRIPT_USE_UNSPECIFIED) {
    policy->set_scripts(kv::v1::SCRIPT_USE_OFF);
  }
  return absl::OkStatus();
}

// Sets the default where the setting has no value, and checks the value otherwise.
absl::Status CompleteSetting(const KeyspaceSetting& setting, KeyspacePolicy* policy) {
  const bool applies = setting.AppliesTo(*policy);
  const bool for_raft = setting.only == kv::v1::REPLICATION_RAFT;
  // Quorum keyspaces store the defaults of raft's settings too.
  const uint64_t usual = applies || for_raft ? setting.default_value : 0;
  const uint64_t value = setting.Get(*policy);
  if (value == 0 || value == usual) {
    setting.Set(usual, policy);
    return absl::OkStatus();
  }
  if (!applies && !setting.otherwise.empty()) {
    return InvalidField(
        PathOf(setting),
        fmt::format("needs replication = {}; {}", for_raft ? "raft" : "quorum", setting.otherwise));
  }
  if (const auto words = setting.Choices(); !words.empty() && value > words.size()) {
    return InvalidField(PathOf(setting),
                        fmt::format("unknown value; use {} or {}",
                                    fmt::join(words.begin(), words.end() - 1, ", "), words.back()));
  }
  if (value < setting.min || value > setting.max) {
    const std::string from =
        setting.min == 0 ? "at most" : fmt::format("0 (off), or {} to", setting.min);
    return InvalidField(PathOf(setting), fmt::format("must be {} {} ({}), not {}", from,
                                                     setting.max, setting.max_text, value));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckKeyspaceName(std::string_view field, std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  if (name.empty() || name.size() > kKeyspaceNameBytesMax ||
      !std::all_of(name.begin(), name.end(), allowed) || name == "." || name == "..") {
    return InvalidField(std::string(field),
                        fmt::format("a keyspace name has 1 to {} characters out of a-z, A-Z, 0-9, "
                                    "\"-\", \"_\" and \".\", and is not \".\" or \"..\"",
                                    kKeyspaceNameBytesMax));
  }
  return absl::OkStatus();
}

absl::StatusOr<KeyspacePolicy> CompleteRequestedPolicy(const KeyspacePolicy& asked,
                                                       uint32_t feature_level) {
  const google::protobuf::UnknownFieldSet& unknown = asked.GetReflection()->GetUnknownFields(asked);
  if (!unknown.empty()) {
    return NotAvailableYet("policy",
                           fmt::format("the setting with number {}", unknown.field(0).number()));
  }
  ASSIGN_OR_RETURN(auto policy, CompletePolicy(asked));
  const bool has_safe_defaults = feature_level >= kSafeDefaultsFrom;
  policy.set_lease_chosen(has_safe_defaults && asked.lease() == kv::v1::LEASE_USE_ON &&
                          policy.replication() != kv::v1::REPLICATION_QUORUM);
  if (has_safe_defaults && HasUnchosenLease(policy)) {
    policy.set_lease(kv::v1::LEASE_USE_OFF);
  }
  // With R > W, atomic writes would need more owners than were asked for. With R < W, reads would.
  if (has_safe_defaults && !asked.has_atomic() &&
      FewestOwnersIn(policy.read_quorum(), policy) ==
          FewestOwnersIn(policy.write_quorum(), policy)) {
    KeyspacePolicy atomic = policy;
    atomic.set_atomic(true);
    policy = CompletePolicy(atomic).value_or(policy);
  }
  RETURN_IF_ERROR(CheckKnownAtLevel(policy, feature_level));
  return policy;
}

absl::Status CheckKnownAtLevel(const KeyspacePolicy& policy, uint32_t feature_level) {
  return policy.atomic() && policy.ttl_ms() != 0 && feature_level < kSafeDefaultsFrom
             ? InvalidField("policy.ttl_ms", "can be used with atomic once all nodes are upgraded")
             : absl::OkStatus();
}

absl::StatusOr<KeyspacePolicy> CompletePolicy(const KeyspacePolicy& asked) {
  // This also runs on every node when a change is applied: defaults or checks that differ between
  // two versions of the program would leave two cluster states.
  KeyspacePolicy policy = asked;
  if (policy.replicas() == 0) {
    policy.set_replicas(static_cast<uint32_t>(SumOf(policy.regions())));
  }
  absl::Status status = CompleteRedisSettings(&policy);
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    status.Update(CompleteSetting(setting, &policy));
  }
  ClearZeroSettings(&policy);
  if (policy.read() == kv::v1::READ_MODE_BOUNDED && policy.staleness_bound_ms() == 0) {
    policy.set_staleness_bound_ms(kStalenessBoundMsDefault);
  }
  status.Update(CheckCacheSettings(policy));
  status.Update(CheckRegions(policy));
  status.Update(CheckCombination(policy));
  status.Update(CheckTtl("policy.ttl_ms", policy.ttl_ms(), policy));
  return status.ok() ? absl::StatusOr<KeyspacePolicy>(policy) : status;
}

absl::Status CheckTtl(std::string_view field, uint64_t ttl_ms, const KeyspacePolicy& policy) {
  if (ttl_ms > kTtlMsMax) {
    return InvalidField(std::string(field),
                        fmt::format("must be at most {} (100 years), not {}", kTtlMsMax, ttl_ms));
  }
  if (ttl_ms == 0 || !KeepsSiblings(policy)) {
    return absl::OkStatus();
  }
  return InvalidField(std::string(field),
                      "a ttl cannot be used with conflict = siblings, whose values are stored as "
                      "one; use lww, or replication = raft");
}

bool IsQuorum(const kv::v1::Keyspace& keyspace) {
  return keyspace.policy().replication() == kv::v1::REPLICATION_QUORUM;
}

uint32_t OwnersIn(kv::v1::QuorumSize size, uint32_t replicas) {
  switch (size) {
    case kv::v1::QUORUM_SIZE_UNSPECIFIED:
    case kv::v1::QUORUM_SIZE_QUORUM:
      return replicas / 2 + 1;
    case kv::v1::QUORUM_SIZE_ALL:
      return replicas;
    default:
      return static_cast<uint32_t>(size);
  }
}

uint32_t FewestOwnersIn(kv::v1::QuorumSize size, const KeyspacePolicy& policy) {
  return IsRegional(size) ? RegionalOwnersIn(size, policy.regions())
                          : OwnersIn(size, policy.replicas());
}

absl::Status CheckRaftReplicas(uint32_t replicas) {
  return replicas % 2 == 1 && replicas <= kReplicasMax
             ? absl::OkStatus()
             : InvalidField("policy.replicas",
                            fmt::format("must be 1, 3, 5 or 7, not {}", replicas));
}

absl::Status CheckEnoughNodes(const KeyspacePolicy& policy, size_t nodes) {
  if (policy.replicas() > nodes) {
    return InvalidField(
        "policy.replicas",
        fmt::format("{} replicas need {} nodes, the cluster has {}: add nodes or ask for fewer "
                    "replicas",
                    policy.replicas(), policy.replicas(), nodes));
  }
  return absl::OkStatus();
}

bool SamePolicy(const KeyspacePolicy& a, const KeyspacePolicy& b) {
  return SameRegions(a.regions(), b.regions()) &&
         SameRegions(a.read_replicas(), b.read_replicas()) &&
         std::ranges::all_of(KeyspaceSettings(), [&](const KeyspaceSetting& setting) {
           return setting.GetOrDefault(a) == setting.GetOrDefault(b);
         });
}

KeyspacePolicy StricterOf(const KeyspacePolicy& a, const KeyspacePolicy& b) {
  KeyspacePolicy policy = b;
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    const auto rank = [&](const KeyspacePolicy& of) -> uint64_t {
      const uint64_t value = setting.GetOrDefault(of);
      return setting.syntax == KeyspaceSetting::Syntax::kQuorum
                 ? FewestOwnersIn(static_cast<kv::v1::QuorumSize>(value), b)
                 : value;
    };
    if (setting.AppliesTo(b) && ((setting.alter == Alter::kLowerValue && rank(a) < rank(b)) ||
                                 (setting.alter == Alter::kHigherValue && rank(a) > rank(b)))) {
      setting.Set(setting.GetOrDefault(a), &policy);
    }
  }
  // Atomic once excluded a ttl. This is the one case that logs of that time can hold.
  if (a.atomic() && a.ttl_ms() == 0 && !b.atomic()) {
    policy.clear_ttl_ms();
  }
  // Read modes have no total order.
  if (a.read() == b.read()) {
    return policy;
  }
  const bool one_is_any = a.read() == kv::v1::READ_MODE_ANY || b.read() == kv::v1::READ_MODE_ANY;
  const KeyspacePolicy& stricter = a.read() == kv::v1::READ_MODE_ANY ? b : a;
  policy.set_read(one_is_any ? stricter.read() : kv::v1::READ_MODE_LINEARIZABLE);
  policy.set_staleness_bound_ms(one_is_any ? stricter.staleness_bound_ms() : 0);
  return policy;
}

absl::Status CheckAlteration(const KeyspacePolicy& from, const KeyspacePolicy& to) {
  if (!SameRegions(from.regions(), to.regions()) ||
      !SameRegions(from.read_replicas(), to.read_replicas())) {
    return InvalidField("policy.regions",
                        "must be changed separately, by ResizeKeyspace or RepartitionKeyspace "
                        "(kvctl keyspace alter)");
  }
  // Neither kind of quorum overlaps the other, so no policy is safe for the time between them.
  if (HasRegionalQuorums(from) != HasRegionalQuorums(to)) {
    return InvalidField("policy.write_quorum",
                        "only a copy switches to or from local and each quorums, by "
                        "RepartitionKeyspace (kvctl keyspace alter with only --read and --write)");
  }
  absl::Status not_yet;
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (setting.can_be_altered() || setting.GetOrDefault(from) == setting.GetOrDefault(to)) {
      continue;
    }
    if (setting.name != "replicas") {  // released clients expect NOT_AVAILABLE_YET for it
      return InvalidField(
          PathOf(setting),
          setting.alter == Alter::kByOwnCall
              ? "must be changed separately, by RepartitionKeyspace (kvctl keyspace alter)"
              : "is fixed when the keyspace is created: make another one and copy the "
                "data (kvctl scan, kvctl import)");
    }
    not_yet = NotAvailableYet(PathOf(setting),
                              fmt::format("changing the {} of an existing keyspace", setting.name));
  }
  return not_yet;
}

}  // namespace quorate
