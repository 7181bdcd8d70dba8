// Connects the public Policy and PolicyKnobs to the table in proto/keyspace_settings.h.
#ifndef CLIENT_SRC_ADMIN_POLICY_KNOBS_H_
#define CLIENT_SRC_ADMIN_POLICY_KNOBS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "proto/keyspace_settings.h"
#include "quorate/cluster.h"

namespace quorate::client {

// Calls `visit(name, member of Policy, member of PolicyKnobs)` for each setting.
template <class Visit>
void ForEachPolicyMember(Visit visit) {
  visit("replication", &Policy::replication, &PolicyKnobs::replication);
  visit("replicas", &Policy::replicas, &PolicyKnobs::replicas);
  visit("partitions", &Policy::partitions, &PolicyKnobs::partitions);
  visit("routing", &Policy::routing, &PolicyKnobs::routing);
  visit("read", &Policy::read, &PolicyKnobs::read);
  visit("durability", &Policy::durability, &PolicyKnobs::durability);
  visit("value_bytes_max", &Policy::value_bytes_max, &PolicyKnobs::value_bytes_max);
  visit("lease", &Policy::lease, &PolicyKnobs::lease);
  visit("read_quorum", &Policy::read_quorum, &PolicyKnobs::read_quorum);
  visit("write_quorum", &Policy::write_quorum, &PolicyKnobs::write_quorum);
  visit("atomic", &Policy::atomic, &PolicyKnobs::atomic);
  visit("staleness_bound_ms", &Policy::staleness_bound_ms, &PolicyKnobs::staleness_bound_ms);
  visit("on_partition", &Policy::on_partition, &PolicyKnobs::on_partition);
  visit("conflict", &Policy::conflict, &PolicyKnobs::conflict);
  visit("ttl_ms", &Policy::ttl, &PolicyKnobs::ttl);
  visit("changes_ms", &Policy::changes, &PolicyKnobs::changes);
  visit("split_above_bytes", &Policy::split_above_bytes, &PolicyKnobs::split_above_bytes);
  visit("scripts", &Policy::scripts, &PolicyKnobs::scripts);
  visit("evict", &Policy::evict, &PolicyKnobs::evict);
  visit("budget_bytes", &Policy::budget_bytes, &PolicyKnobs::budget_bytes);
  visit("evict_only_ttl", &Policy::evict_only_ttl, &PolicyKnobs::evict_only_ttl);
}

void SetKnob(std::string_view name, uint64_t value, PolicyKnobs* knobs);
// An enum value that this version does not know becomes kDefault.
[[nodiscard]] Policy PolicyOf(const kv::v1::KeyspacePolicy& wire);
void ToWire(const Policy& policy, kv::v1::KeyspacePolicy* wire);

// Returns the policy that the keyspace has, or is changing to.
[[nodiscard]] inline const Policy& TargetPolicy(const KeyspaceInfo& keyspace) {
  return keyspace.change ? keyspace.change->to : keyspace.policy;
}

[[nodiscard]] inline bool HasRegionalQuorums(const Policy& policy) {
  return policy.write_quorum >= QuorumSize::kLocal;
}
// Returns the number of replicas, with the server's default.
[[nodiscard]] uint32_t ReplicasOf(const Policy& policy);
// As in "eu=3,us=1".
[[nodiscard]] std::string RegionsText(const std::vector<RegionCount>& regions);
// Returns how many owners a quorum of this size needs. For kLocal that is the fewest in any region.
[[nodiscard]] uint32_t OwnersIn(QuorumSize size, const Policy& policy);
// Returns whether a read is guaranteed to see every write that was acknowledged before it began.
[[nodiscard]] bool ReadsSeeAllWrites(const Policy& policy);

}  // namespace quorate::client

#endif  // CLIENT_SRC_ADMIN_POLICY_KNOBS_H_
