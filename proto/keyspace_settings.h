// The table of keyspace settings other than regions. Defaults, checks, policy changes and kvctl's
// flags and JSON all come from it. Nodes use it when they apply the cluster state's log, so what a
// released row accepts, and its default, must never change. Any thread may call these functions.
#ifndef PROTO_KEYSPACE_SETTINGS_H_
#define PROTO_KEYSPACE_SETTINGS_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/routing_key.h"
#include "kv/v1/placement.pb.h"
#include "proto/keyspace_kind.h"  // IWYU pragma: export
#include "proto/regions.h"        // IWYU pragma: export

namespace quorate {

inline constexpr uint32_t kPartitionsDefault = 16;
inline constexpr uint32_t kReplicasDefault = 3;
inline constexpr uint32_t kReplicasMax = 7;
inline constexpr uint32_t kValueBytesDefault = 1u << 20;
inline constexpr uint32_t kValueBytesMax = 16u << 20;
inline constexpr uint32_t kStalenessBoundMsDefault = 5'000;
inline constexpr uint32_t kStalenessBoundMsMax = 3'600'000;
// Limits of the wait before a quorum read asks further owners. `kvctl tune` replays them.
inline constexpr uint32_t kHedgeMsMin = 1;
inline constexpr uint32_t kHedgeMsMax = 50;

// One field of kv.v1.KeyspacePolicy. Its value is a number here, and 0 means that it is not set.
struct KeyspaceSetting {
  // How a user types the value. Times are stored in milliseconds.
  enum class Syntax : uint8_t {
    kChoice,
    kQuorum,
    kSwitch,
    kCount,
    kSize,
    kStaleness,
    kTtl,
    kRetention,
    kSizeOrNever,
    kLargeSize
  };
  // Whether the setting can be altered, and which value holds while a change is under way.
  // kByOwnCall: only by Admin.ResizeKeyspace or Admin.RepartitionKeyspace.
  enum class Alter : uint8_t { kNever, kByOwnCall, kNewValue, kLowerValue, kHigherValue };
  // Whether the setting applies to keyspaces with routing = redis.
  enum class ForRedis : uint8_t { kToo, kOnly, kNever };

  [[nodiscard]] uint64_t Get(const kv::v1::KeyspacePolicy& policy) const;
  [[nodiscard]] uint64_t GetOrDefault(const kv::v1::KeyspacePolicy& policy) const;
  // Unlike Get, this tells an `optional` field that is 0 from one that is left out.
  [[nodiscard]] bool IsGivenIn(const kv::v1::KeyspacePolicy& policy) const;
  void Set(uint64_t value, kv::v1::KeyspacePolicy* policy) const;
  // Returns whether the field is `optional`, so that an alteration without it keeps its value. Each
  // new setting must be, and must have no default, because existing clients leave it out.
  [[nodiscard]] bool IsOptional() const;
  [[nodiscard]] bool AppliesTo(const kv::v1::KeyspacePolicy& policy) const;
  // For an enum, returns the words for the values from 1 on. For other fields it returns none.
  [[nodiscard]] std::vector<std::string> Choices() const;
  [[nodiscard]] bool can_be_altered() const { return alter >= Alter::kNewValue; }

  std::string_view name;  // in the proto and in JSON
  std::string_view flag;
  std::string_view help;
  Syntax syntax = Syntax::kChoice;
  uint64_t default_value = 0;
  uint64_t min = 0;  // for a value other than 0
  uint64_t max = UINT64_MAX;
  std::string_view max_text{};
  Alter alter = Alter::kNever;
  // The only replication to which the setting applies. The other one refuses it with the reason
  // `otherwise`, or ignores it if that is empty.
  kv::v1::Replication only = kv::v1::REPLICATION_UNSPECIFIED;
  std::string_view otherwise{};
  ForRedis for_redis = ForRedis::kToo;
  bool only_for_caches = false;
  // The field is `optional`, but clients of 0.4.0 leave it out to say 0.
  bool was_plain_field = false;
};

// Returns the rows, in the order of kvctl's JSON.
[[nodiscard]] std::span<const KeyspaceSetting> KeyspaceSettings();
// The name must be in the table.
[[nodiscard]] const KeyspaceSetting& KeyspaceSettingNamed(std::string_view name);

// Returns the policy that the keyspace is changing to, or else the one that it has.
[[nodiscard]] inline const kv::v1::KeyspacePolicy& TargetPolicy(const kv::v1::Keyspace& keyspace) {
  return keyspace.has_change() ? keyspace.change().to() : keyspace.policy();
}

[[nodiscard]] inline bool IsRedisCluster(const kv::v1::KeyspacePolicy& policy) {
  return policy.routing() == kv::v1::ROUTING_REDIS_CLUSTER;
}

[[nodiscard]] inline RoutingRule RoutingRuleOf(const kv::v1::KeyspacePolicy& policy) {
  return IsRedisCluster(policy)                      ? RoutingRule::kSlot
         : policy.routing() == kv::v1::ROUTING_WHOLE ? RoutingRule::kWhole
                                                     : RoutingRule::kTag;
}

[[nodiscard]] inline bool IsRedis(const kv::v1::KeyspacePolicy& policy) {
  return policy.routing() == kv::v1::ROUTING_REDIS || IsRedisCluster(policy);
}

[[nodiscard]] inline bool IsCache(const kv::v1::KeyspacePolicy& policy) {
  return policy.evict() != kv::v1::EVICTION_UNSPECIFIED;
}

// Removes optional settings that are 0, so that a policy has only one stored form.
void ClearZeroSettings(kv::v1::KeyspacePolicy* policy);
// Copies the optional settings and regions that `policy` lacks from `current`. It does the same for
// routing = redis and regional quorums, which a client that does not know them sends unset.
void KeepMissingSettings(const kv::v1::KeyspacePolicy& current, kv::v1::KeyspacePolicy* policy);

}  // namespace quorate

#endif  // PROTO_KEYSPACE_SETTINGS_H_
