// Whether a caller may do something. Pure.
#ifndef SERVER_CLUSTER_STATE_AUTHORIZE_H_
#define SERVER_CLUSTER_STATE_AUTHORIZE_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "internal/v1/caller.pb.h"
#include "kv/v1/admin.pb.h"

namespace quorate {

// What a call asks of its caller.
struct Need {
  // Unspecified: a name is enough.
  kv::v1::Right right = kv::v1::RIGHT_UNSPECIFIED;
  // Empty: on "*".
  std::string keyspace{};
  // Also while names are not required.
  bool always = false;
};

// The user that the caller has proven to be, or kAdminName; lives as long as `caller`. NO_NAME says
// what is wrong. A token that is shown decides, whatever certificate comes with it.
[[nodiscard]] absl::StatusOr<std::string_view> NameOfCaller(const kv::v1::Access& access,
                                                            const internal::v1::Caller& caller);

// As if names were required. NO_NAME, or NO_GRANT naming the grant that would do; not done.
[[nodiscard]] absl::Status Authorize(const kv::v1::Access& access,
                                     const internal::v1::Caller& caller, const Need& need);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_AUTHORIZE_H_
