// What a keyspace may be: its name's rules, its policy's defaults, and what this version refuses.
// Pure functions.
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
inline constexpr uint32_t kQuorumReplicasMax = 7;
inline constexpr uint32_t kSiblingValueBytesMax = 2u << 20;
inline constexpr size_t kKeyspaceNameBytesMax = 64;

// 1..64 of a-z, A-Z, 0-9, "-", "_", "."; not "." or "..". `field` is named by the error.
[[nodiscard]] absl::Status CheckKeyspaceName(std::string_view field, std::string_view name);

// What a client asks for, completed. A setting that this version does not know, as a newer client
// may send it, is refused with NOT_AVAILABLE_YET and not left out.
[[nodiscard]] absl::StatusOr<kv::v1::KeyspacePolicy> PolicyAskedFor(
    const kv::v1::KeyspacePolicy& asked);

// `asked` with all defaults filled in. Errors: INVALID_FIELD naming the field; NOT_AVAILABLE_YET
// for what the API knows and this version does not do. Nothing is weakened silently.
[[nodiscard]] absl::StatusOr<kv::v1::KeyspacePolicy> CompletePolicy(
    const kv::v1::KeyspacePolicy& asked);

// INVALID_FIELD where a write, or the policy itself, may not have this ttl.
[[nodiscard]] absl::Status CheckTtl(std::string_view field, uint64_t ttl_ms,
                                    const kv::v1::KeyspacePolicy& policy);

[[nodiscard]] bool IsQuorum(const kv::v1::Keyspace& keyspace);
// How many owners a quorum of that size is, of so many.
[[nodiscard]] uint32_t OwnersIn(kv::v1::QuorumSize size, uint32_t replicas);

// A complete policy on this many nodes: refused when it wants more replicas than there are nodes.
[[nodiscard]] absl::Status CheckEnoughNodes(const kv::v1::KeyspacePolicy& policy, size_t nodes);

// What holds while a policy changes: knob by knob the stricter of both. Where neither of two ways
// to read is the stricter one, linearizable. Both complete, and of one kind.
[[nodiscard]] kv::v1::KeyspacePolicy StricterOf(const kv::v1::KeyspacePolicy& a,
                                                const kv::v1::KeyspacePolicy& b);
// Whether a keyspace can become so while it serves. Both complete.
[[nodiscard]] absl::Status CheckAlteration(const kv::v1::KeyspacePolicy& from,
                                           const kv::v1::KeyspacePolicy& to);

[[nodiscard]] inline RoutingRule RoutingRuleOf(const kv::v1::Keyspace& keyspace) {
  return keyspace.policy().routing() == kv::v1::ROUTING_WHOLE ? RoutingRule::kWhole
                                                              : RoutingRule::kTag;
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

// Equal in every knob. Both complete.
[[nodiscard]] bool SamePolicy(const kv::v1::KeyspacePolicy& a, const kv::v1::KeyspacePolicy& b);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_KEYSPACE_POLICY_H_
