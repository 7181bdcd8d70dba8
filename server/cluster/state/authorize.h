// Pure functions that authenticate and authorize a caller.
#ifndef SERVER_CLUSTER_STATE_AUTHORIZE_H_
#define SERVER_CLUSTER_STATE_AUTHORIZE_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "internal/v1/caller.pb.h"
#include "kv/v1/admin.pb.h"

namespace quorate {

// The permission that a call requires.
struct Need {
  // If unspecified, any authenticated user is allowed.
  kv::v1::Right right = kv::v1::RIGHT_UNSPECIFIED;
  // If empty, the right is required on "*".
  std::string keyspace{};
  // If true, the permission is enforced even while authentication is off.
  bool always = false;
};

// Returns true if the caller is authorized even while authentication is off, because it presents a
// certificate or one of Quorate's tokens, or its account is not admitted. Other passwords do not
// count: a Redis client must send one to name its keyspace, and an HTTP proxy may pass on its own.
[[nodiscard]] inline bool IsAlwaysChecked(const internal::v1::Caller& caller) {
  return !caller.certificate_name().empty() || !caller.token_user().empty() ||
         caller.other_account();
}

// Returns the authenticated user or kAdminName, valid as long as `caller`, or else a NO_NAME error.
// A token takes precedence over a certificate.
[[nodiscard]] absl::StatusOr<std::string_view> NameOfCaller(const kv::v1::Access& access,
                                                            const internal::v1::Caller& caller);

// Checks the caller as if authentication were on. Fails with NO_NAME, or with NO_GRANT naming the
// missing grant. The outcome of both is "not done".
[[nodiscard]] absl::Status Authorize(const kv::v1::Access& access,
                                     const internal::v1::Caller& caller, const Need& need);
// The same for a client that is checked at all; any other is allowed. `requires_auth` says that
// this node checks every client, also while authentication is off.
[[nodiscard]] absl::Status AuthorizeIfChecked(const kv::v1::Access& access,
                                              const internal::v1::Caller& caller, const Need& need,
                                              bool requires_auth);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_AUTHORIZE_H_
