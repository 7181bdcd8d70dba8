// Pure conversions between quorate/access.h and kv/v1/admin.proto.
#ifndef CLIENT_SRC_ADMIN_ACCESS_CONVERT_H_
#define CLIENT_SRC_ADMIN_ACCESS_CONVERT_H_

#include "absl/status/statusor.h"
#include "kv/v1/admin.pb.h"
#include "quorate/access.h"

namespace quorate::client {

// Sends only a token's hash. Returns INVALID_FIELD for a malformed token or another user's.
[[nodiscard]] absl::StatusOr<kv::v1::AccessChange> WireChangeOf(const AccessChange& change);

void FillAccess(const kv::v1::GetAccessResponse& response, AccessResult* result);
void FillAccess(const kv::v1::ChangeAccessResponse& response, ChangeAccessResult* result);

}  // namespace quorate::client

#endif  // CLIENT_SRC_ADMIN_ACCESS_CONVERT_H_
