// Users, grants and rules in the cluster state: what they say, and what a change makes of them.
// Pure.
#ifndef SERVER_CLUSTER_STATE_ACCESS_H_
#define SERVER_CLUSTER_STATE_ACCESS_H_

#include <cstddef>
#include <string_view>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"

namespace quorate {

// Every node decodes it at each epoch.
inline constexpr size_t kAccessBytesMax = size_t{256} << 10;
inline constexpr int kGrantsOfUserMax = 64;
inline constexpr int kTokensOfUserMax = 8;

// Decodes the state's users, grants and rules. If they are malformed, the result requires
// authentication and has no users, so that only the admin certificate is accepted.
[[nodiscard]] kv::v1::Access AccessOf(const internal::v1::ClusterState& state);

// An empty `keyspace` stands for all of them, and for the cluster: only "*" matches that.
[[nodiscard]] bool PatternMatches(std::string_view pattern, std::string_view keyspace);

// Null: there is none.
[[nodiscard]] const kv::v1::User* FindUser(const kv::v1::Access& access, std::string_view name);
// Whom it is about; empty: no user.
[[nodiscard]] std::string_view UserOf(const kv::v1::AccessChange& change);

// What all rules say of one keyspace. Its pattern is left empty, as are quotas that it has not.
[[nodiscard]] kv::v1::KeyspaceRule RuleFor(const kv::v1::Access& access, std::string_view keyspace);

// With the epoch as it was. An error says why the change is refused.
[[nodiscard]] absl::StatusOr<kv::v1::Access> AccessAfter(const internal::v1::ClusterState& state,
                                                         const kv::v1::AccessChange& change);

[[nodiscard]] bool IsSameAccess(const kv::v1::Access& a, const kv::v1::Access& b);

// As ApplyClusterCommand.
[[nodiscard]] absl::Status ApplyChangeAccess(internal::v1::ClusterState* state,
                                             const internal::v1::ChangeAccess& change);
void ApplySetFullKeyspaces(internal::v1::ClusterState* state,
                           const internal::v1::SetFullKeyspaces& full);

// INVALID_FIELD: such a node cannot be one of this cluster, since names would travel in plaintext.
[[nodiscard]] absl::Status CheckTlsOfNode(const kv::v1::Access& access, bool requires_tls);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_ACCESS_H_
