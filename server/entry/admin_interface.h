// The admin requests that a node takes. They are apart from services.h, so that the data path
// compiles without the admin API.
#ifndef SERVER_ENTRY_ADMIN_INTERFACE_H_
#define SERVER_ENTRY_ADMIN_INTERFACE_H_

#include <string_view>

#include "absl/status/status.h"
#include "kv/v1/admin.pb.h"
#include "proto/admin_methods.h"
#include "server/entry/services.h"

namespace quorate {

// Serves the admin API.
class AdminService : public RpcService<AdminRpc> {
 public:
  // The error for a call that names this cluster in kClusterMetadata. Any thread may call it.
  [[nodiscard]] virtual absl::Status CheckCluster(std::string_view /*named*/) const {
    return absl::OkStatus();
  }
};

}  // namespace quorate

#endif  // SERVER_ENTRY_ADMIN_INTERFACE_H_
