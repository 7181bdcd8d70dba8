#include "server/replication/feature_level.h"

#include <algorithm>

#include "proto/keyspace_settings.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;

constexpr uint32_t kOwners = 5;    // merges and fences
constexpr uint32_t kForgets = 6;   // and checks of raft replicas
constexpr uint32_t kSiblings = 7;  // values that are kept side by side
constexpr uint32_t kPolicies =
    8;  // keyspaces that are altered, or have other policies than at first

// What the first builds could create.
bool IsOfTheBase(const kv::v1::KeyspacePolicy& policy) {
  return policy.replication() != kv::v1::REPLICATION_QUORUM &&
         (policy.read() == kv::v1::READ_MODE_UNSPECIFIED ||
          policy.read() == kv::v1::READ_MODE_LINEARIZABLE);
}

bool CameWithExpiry(const kv::v1::Condition& condition) {
  return condition.has_if_present() || condition.has_if_value();
}

// `Write` is a Command or a BatchStep.
template <class Write>
bool WriteCameWithExpiry(const Write& write) {
  return write.has_touch() || write.put().ttl_ms() != 0 || write.increment().ttl_ms() != 0 ||
         CameWithExpiry(write.put().condition()) || CameWithExpiry(write.delete_().condition());
}

bool CameWithExpiry(const internal::v1::Command& command) {
  const auto& steps = command.batch().steps();
  const auto& merges = command.merges().merges();
  return command.has_expire() || WriteCameWithExpiry(command) || command.merge().expiry_us() != 0 ||
         std::any_of(
             steps.begin(), steps.end(),
             [](const auto& step) { return step.has_check() || WriteCameWithExpiry(step); }) ||
         std::any_of(merges.begin(), merges.end(),
                     [](const auto& merge) { return merge.expiry_us() != 0; });
}

bool CameWithBackups(const ClusterCommand& command) {
  return command.has_show_keyspaces() || command.has_register_backup() ||
         command.has_count_down() || command.erase_keyspaces().after_transactions() ||
         IsRestoring(command.create_keyspace().keyspace()) ||
         command.drop_keyspace().keep_ms() != 0 || command.change_settings().has_keep_dropped_ms();
}

uint32_t LevelWithoutSettings(const ClusterCommand& command) {
  // Read replicas and regional quorums need regions.
  if (command.has_change_read_replica() || command.resize_keyspace().has_regions() ||
      !command.create_keyspace().keyspace().policy().regions().empty() ||
      !command.copy_step().target().keyspace().policy().regions().empty()) {
    return kRegionsFrom;
  }
  if (command.set_node_state().has_leaders_drained()) {
    return kLeaderDrainFrom;
  }
  if (command.has_copy_step()) {
    return kCopiesFrom;
  }
  if (CameWithBackups(command)) {
    return kBackupsFrom;
  }
  if (command.has_mark_deciding() || command.has_erase_keyspaces()) {
    return kTransactionsFrom;
  }
  if (command.has_change_settings() || command.has_prefer_leader() ||
      command.has_unpin_partition() || command.has_resize_keyspace() ||
      command.begin_move().pin() || command.cancel_move().pin() ||
      command.recover_partition().empty_on_node() != 0) {
    return kBalancingFrom;
  }
  if (command.alter_keyspace().waits_for_ttl() ||
      command.create_keyspace().keyspace().first_policy_epoch() != 0) {
    return kPolicyEpochsFrom;
  }
  if (command.has_change_access() || command.has_set_full_keyspaces()) {
    return kAccessFrom;
  }
  if (command.origin() != 0 || command.has_begin_line()) {
    return kDescentFrom;
  }
  switch (command.change_case()) {
    case ClusterCommand::kAlterKeyspace:
    case ClusterCommand::kAdvanceAlter:
    case ClusterCommand::kBeginPurge:
      return kPolicies;
    case ClusterCommand::kCreateKeyspace:
      return IsOfTheBase(command.create_keyspace().keyspace().policy()) ? kFeatureLevelBase
                                                                        : kPolicies;
    default:
      return kFeatureLevelBase;
  }
}

}  // namespace

uint32_t FeatureLevelOf(const ClusterCommand& command) {
  const kv::v1::KeyspacePolicy& policy = command.has_alter_keyspace()
                                             ? command.alter_keyspace().policy()
                                             : command.create_keyspace().keyspace().policy();
  uint32_t level = LevelWithoutSettings(command);
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (setting.feature_level > level && setting.Get(policy) != 0) {
      level = setting.feature_level;
    }
  }
  return IsRedis(policy) ? std::max(level, kRedisFrom) : level;
}

uint32_t FeatureLevelOf(const internal::v1::Command& command) {
  const auto& merges = command.merges().merges();
  if (command.has_cluster()) {
    return FeatureLevelOf(command.cluster());
  }
  if (command.has_trim()) {
    return kTrimsFrom;
  }
  if (command.has_evict()) {
    return kCachesFrom;
  }
  if (command.has_effects()) {
    return kRedisFrom;
  }
  if (command.request_id_is_ahead() || !command.copy().requests().ahead().empty()) {
    return kClientsAheadFrom;
  }
  if (command.has_copy()) {
    return kCopiesFrom;
  }
  if (command.has_load() || command.has_pause() || command.merges().loaded() != 0) {
    return kBackupsFrom;
  }
  if (command.has_transaction()) {
    return kTransactionsFrom;
  }
  if (CameWithExpiry(command)) {
    return kExpiryFrom;
  }
  if (command.has_sibling_write() || command.merge().siblings() ||
      (!merges.empty() && merges[0].siblings())) {
    return kSiblings;
  }
  if (command.has_forget() || command.has_check()) {
    return kForgets;
  }
  const bool for_owners = command.has_merge() || command.has_merges() || command.has_fence();
  return for_owners ? kOwners : kFeatureLevelBase;
}

}  // namespace quorate
