// Pure functions that validate keyspace names and policies, and fill in defaults.
#ifndef SERVER_CLUSTER_STATE_KEYSPACE_POLICY_H_
#define SERVER_CLUSTER_STATE_KEYSPACE_POLICY_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/routing_key.h"
#include "kv/v1/placement.pb.h"
#include "proto/keyspace_settings.h"

namespace quorate {

inline constexpr uint32_t kPartitionsMax = 4096;
inline constexpr uint32_t kSiblingValueBytesMax = 2u << 20;
inline constexpr size_t kKeyspaceNameBytesMax = 64;

// A name is 1..64 of a-z, A-Z, 0-9, "-", "_", ".", but not "." or "..". Errors name `field`.
[[nodiscard]] absl::Status CheckKeyspaceName(std::string_view field, std::string_view name);

// Like CompletePolicy, for a client's request. An unknown setting, which a newer client may send,
// fails with NOT_AVAILABLE_YET instead of being ignored. The defaults are those of the cluster's
// `feature_level`: from kSafeDefaultsFrom, leases are off, and a quorum keyspace with R = W is
// atomic if its other settings allow that.
[[nodiscard]] absl::StatusOr<kv::v1::KeyspacePolicy> CompleteRequestedPolicy(
    const kv::v1::KeyspacePolicy& asked, uint32_t feature_level);

// Fills in the defaults with which commands are applied. Fails with INVALID_FIELD, or with
// NOT_AVAILABLE_YET for a value that the API defines but this version does not implement. It never
// weakens a setting silently.
[[nodiscard]] absl::StatusOr<kv::v1::KeyspacePolicy> CompletePolicy(
    const kv::v1::KeyspacePolicy& asked);

// Fails if nodes of `feature_level` would refuse the complete policy when they apply it.
[[nodiscard]] absl::Status CheckKnownAtLevel(const kv::v1::KeyspacePolicy& policy,
                                             uint32_t feature_level);

// Returns INVALID_FIELD if the policy does not allow this ttl, on a write or as its default.
[[nodiscard]] absl::Status CheckTtl(std::string_view field, uint64_t ttl_ms,
                                    const kv::v1::KeyspacePolicy& policy);

[[nodiscard]] bool IsQuorum(const kv::v1::Keyspace& keyspace);
// Returns the number of owners that form a quorum of this size, which must not be regional.
[[nodiscard]] uint32_t OwnersIn(kv::v1::QuorumSize size, uint32_t replicas);
// Returns the fewest owners that form a quorum of any size.
[[nodiscard]] uint32_t FewestOwnersIn(kv::v1::QuorumSize size,
                                      const kv::v1::KeyspacePolicy& policy);

// Fails if the complete policy needs more replicas than there are nodes.
[[nodiscard]] absl::Status CheckEnoughNodes(const kv::v1::KeyspacePolicy& policy, size_t nodes);

// Returns the policy in force during a change: the stricter value of each setting, and linearizable
// if neither read mode is stricter. Both must be complete and use the same replication.
[[nodiscard]] kv::v1::KeyspacePolicy StricterOf(const kv::v1::KeyspacePolicy& a,
                                                const kv::v1::KeyspacePolicy& b);
// Checks that a live keyspace can change from one complete policy to the other.
[[nodiscard]] absl::Status CheckAlteration(const kv::v1::KeyspacePolicy& from,
                                           const kv::v1::KeyspacePolicy& to);

[[nodiscard]] inline RoutingRule RoutingRuleOf(const kv::v1::Keyspace& keyspace) {
  return RoutingRuleOf(keyspace.policy());
}

[[nodiscard]] inline bool IsSloppy(const kv::v1::KeyspacePolicy& policy) {
  return policy.on_partition() == kv::v1::ON_PARTITION_SLOPPY;
}

[[nodiscard]] inline bool IsBuffered(const kv::v1::KeyspacePolicy& policy) {
  return policy.durability() == kv::v1::DURABILITY_BUFFERED;
}

[[nodiscard]] inline bool KeepsSiblings(const kv::v1::KeyspacePolicy& policy) {
  return policy.conflict() == kv::v1::CONFLICT_SIBLINGS;
}

// Returns whether the lease is on only because that was the default before kSafeDefaultsFrom.
[[nodiscard]] inline bool HasUnchosenLease(const kv::v1::KeyspacePolicy& policy) {
  return policy.lease() == kv::v1::LEASE_USE_ON && !policy.lease_chosen();
}

// Compares every setting of two complete policies.
[[nodiscard]] bool SamePolicy(const kv::v1::KeyspacePolicy& a, const kv::v1::KeyspacePolicy& b);

// Checks the replica count of a raft keyspace.
[[nodiscard]] absl::Status CheckRaftReplicas(uint32_t replicas);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_KEYSPACE_POLICY_H_
