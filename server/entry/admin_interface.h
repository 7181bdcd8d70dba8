// The admin requests that a node takes. They are apart from services.h, so that the data path
// compiles without the admin API.
#ifndef SERVER_ENTRY_ADMIN_INTERFACE_H_
#define SERVER_ENTRY_ADMIN_INTERFACE_H_

#include "kv/v1/admin.pb.h"
#include "proto/admin_methods.h"
#include "server/entry/services.h"

namespace quorate {

// Serves the admin API.
class AdminService : public RpcService<AdminRpc> {};

}  // namespace quorate

#endif  // SERVER_ENTRY_ADMIN_INTERFACE_H_
