// Pure functions that query and change the users, grants and rules in the cluster state.
#ifndef SERVER_CLUSTER_STATE_ACCESS_H_
#define SERVER_CLUSTER_STATE_ACCESS_H_

#include <cstddef>
#include <string_view>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "kv/v1/admin.pb.h"

namespace quorate {

// The limit is small because every node decodes this data at every epoch.
inline constexpr size_t kAccessBytesMax = size_t{256} << 10;
inline constexpr int kGrantsOfUserMax = 64;
inline constexpr int kTokensOfUserMax = 8;

// Decodes the state's users, grants and rules. If they are malformed, the result requires
// authentication and has no users, so that only the admin certificate is accepted.
[[nodiscard]] kv::v1::Access AccessOf(const internal::v1::ClusterState& state);

// An empty `keyspace` means all keyspaces and the cluster itself. Only "*" matches it. A hidden
// keyspace matches as its real name does.
[[nodiscard]] bool PatternMatches(std::string_view pattern, std::string_view keyspace);

// Returns null if there is no such user.
[[nodiscard]] const kv::v1::User* FindUser(const kv::v1::Access& access, std::string_view name);
// Returns the user that the change affects, or an empty string.
[[nodiscard]] std::string_view UserOf(const kv::v1::AccessChange& change);

// Merges all rules that match the keyspace. The pattern and any absent quotas are left unset.
[[nodiscard]] kv::v1::KeyspaceRule RuleFor(const kv::v1::Access& access, std::string_view keyspace);

// Returns the result of the change without advancing the epoch, or why the change is rejected.
[[nodiscard]] absl::StatusOr<kv::v1::Access> AccessAfter(const internal::v1::ClusterState& state,
                                                         const kv::v1::AccessChange& change);

[[nodiscard]] bool IsSameAccess(const kv::v1::Access& a, const kv::v1::Access& b);

// These have the contract of ApplyClusterCommand.
[[nodiscard]] absl::Status ApplyChangeAccess(internal::v1::ClusterState* state,
                                             const internal::v1::ChangeAccess& change);
void ApplySetFullKeyspaces(internal::v1::ClusterState* state,
                           const internal::v1::SetFullKeyspaces& full);

// Returns INVALID_FIELD if authentication is on and the node would accept plaintext connections.
[[nodiscard]] absl::Status CheckTlsOfNode(const kv::v1::Access& access, bool requires_tls);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_ACCESS_H_
