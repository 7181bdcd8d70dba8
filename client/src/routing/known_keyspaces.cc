#include "client/src/routing/known_keyspaces.h"

#include <algorithm>
#include <utility>

#include "proto/keyspace_settings.h"

namespace quorate::client {
namespace {

// Names that do not exist are remembered up to this many: a program may look up ever new ones.
constexpr size_t kAbsentMax = 1000;
constexpr size_t kNameBytesMax = 64;
constexpr std::string_view kNameCharacters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

KnownKeyspaces::Partition PartitionFrom(const kv::v1::PartitionPlacement& placement) {
  KnownKeyspaces::Partition partition;
  partition.group = placement.group_id();
  partition.epoch = placement.epoch();
  for (const auto& replica : placement.replicas()) {
    partition.nodes.push_back(replica.node_id());
  }
  for (const auto& replica : placement.read_replicas()) {
    partition.read_nodes.push_back(replica.node_id());
  }
  return partition;
}

KnownKeyspaces::Entry EntryFrom(const kv::v1::Keyspace& keyspace, uint64_t as_of) {
  KnownKeyspaces::Entry entry;
  entry.as_of = as_of;
  entry.rule = RoutingRuleOf(keyspace.policy());
  entry.quorum = keyspace.policy().replication() == kv::v1::REPLICATION_QUORUM;
  entry.sloppy = keyspace.policy().on_partition() == kv::v1::ON_PARTITION_SLOPPY;
  entry.cache = IsCache(keyspace.policy());
  if (kv::v1::ReadMode_IsValid(keyspace.policy().read())) {
    entry.read = static_cast<ReadMode>(keyspace.policy().read());
  }
  entry.policy_epoch = keyspace.policy_epoch();
  entry.partitions.reserve(static_cast<size_t>(keyspace.partitions_size()));
  for (const auto& partition : keyspace.partitions()) {
    entry.partitions.push_back(PartitionFrom(partition));
  }
  return entry;
}

}  // namespace

bool IsKeyspaceName(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax &&
         name.find_first_not_of(kNameCharacters) == std::string_view::npos;
}

const KnownKeyspaces::Entry* KnownKeyspaces::Find(const std::string& name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() || found->second.partitions.empty() ? nullptr : &found->second;
}

uint64_t KnownKeyspaces::AsOf(const std::string& name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? complete_as_of_ : found->second.as_of;
}

bool KnownKeyspaces::TakeRenewal(const std::string& name, uint64_t epoch) {
  const auto found = entries_.find(name);
  if (found == entries_.end() || !found->second.IsOutdated(epoch)) {
    return false;
  }
  found->second.renewal = epoch;
  return true;
}

void KnownKeyspaces::Take(const kv::v1::GetClusterStateResponse& state,
                          const KeyspaceNames& asked) {
  const uint64_t epoch = state.epoch();
  if (state.named_only() && entries_.size() >= forget_at_) {
    ForgetOlder(epoch);
  }
  for (const auto& keyspace : state.keyspaces()) {
    if (epoch > AsOf(keyspace.name())) {
      entries_[keyspace.name()] = EntryFrom(keyspace, epoch);
    }
  }
  if (state.named_only()) {
    for (const std::string& name : asked) {
      // The keyspaces in the response already have this epoch.
      if (epoch > AsOf(name)) {
        Remove(name, epoch);
      }
    }
  } else if (epoch > complete_as_of_) {
    complete_as_of_ = epoch;
    std::erase_if(entries_, [epoch](const auto& entry) { return entry.second.as_of < epoch; });
  }
}

void KnownKeyspaces::Add(const kv::v1::Keyspace& keyspace, uint64_t as_of) {
  entries_[keyspace.name()] = EntryFrom(keyspace, as_of);
}

void KnownKeyspaces::ForgetOlder(uint64_t epoch) {
  std::erase_if(entries_, [epoch](const auto& entry) { return entry.second.as_of < epoch; });
  complete_as_of_ = 0;  // forgotten is not absent
  forget_at_ = std::max(kEvictionSizeMin, 2 * entries_.size());
}

void KnownKeyspaces::Remove(const std::string& name, uint64_t as_of) {
  if (++absent_ > kAbsentMax) {
    std::erase_if(entries_, [](const auto& entry) { return entry.second.partitions.empty(); });
    absent_ = 1;
  }
  entries_[name] = {.as_of = as_of};
}

void KnownKeyspaces::NotePlacement(const std::string& keyspace,
                                   const kv::v1::PartitionPlacement& placement) {
  const auto found = entries_.find(keyspace);
  if (found == entries_.end() || placement.partition() >= found->second.partitions.size()) {
    return;
  }
  Partition& known = found->second.partitions[placement.partition()];
  if (placement.epoch() > known.epoch) {
    known = PartitionFrom(placement);
  }
}

}  // namespace quorate::client
