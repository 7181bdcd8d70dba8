// What the Guard knows of a call. It follows from the request and its row in the method table.
#ifndef SERVER_SERVICE_GUARD_CALL_DESCRIPTION_H_
#define SERVER_SERVICE_GUARD_CALL_DESCRIPTION_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "proto/admin_methods.h"
#include "proto/key_value_methods.h"
#include "proto/redis_method.h"
#include "server/cluster/state/authorize.h"
#include "server/service/batch_plan.h"

namespace quorate {

struct CallDescription {
  // An empty `keyspace` stands for "*". Permissions that are not about one keyspace ignore it.
  CallDescription(std::string_view method_name, Permission needed, std::string_view keyspace = "");

  [[nodiscard]] bool is_for_keys() const {
    return permission >= Permission::kRead && permission <= Permission::kStore;
  }
  [[nodiscard]] bool changes() const { return permission >= Permission::kWrite; }
  [[nodiscard]] bool is_final() const { return changes() || beside_write; }
  [[nodiscard]] bool changes_access() const { return permission >= Permission::kChangeRules; }
  [[nodiscard]] bool needs_cluster() const {
    return permission >= Permission::kAnyUser && permission != Permission::kBootstrap;
  }

  std::string_view method;
  Permission permission;
  Need need;
  uint32_t operations = 1;
  // It is part of a transaction that writes another keyspace, so its answer cannot be withheld.
  bool beside_write = false;
};

// A request without a `keyspace` field needs its grant on "*". The handler must authorize any
// second keyspace itself.
template <class Request>
[[nodiscard]] CallDescription Describe(const Request& request) {
  std::string_view keyspace;
  if constexpr (requires { request.header(); }) {
    keyspace = request.header().keyspace();
  } else if constexpr (requires { request.keyspace(); }) {
    keyspace = request.keyspace();
  } else if constexpr (requires { request.name(); }) {
    keyspace = request.name();
  } else if constexpr (requires { request.names(0); }) {
    keyspace = request.names().empty() ? keyspace : request.names(0);
  }
  CallDescription call(kMethodOf<Request>.name, kMethodOf<Request>.PermissionFor(request),
                       keyspace);
  if constexpr (requires { request.operations(); }) {
    call.operations =
        static_cast<uint32_t>(std::clamp(request.operations_size(), 1, kBatchOperationsMax));
  } else if constexpr (requires { request.commands(); }) {
    int commands = 0;
    for (const auto& command : request.commands()) {
      commands += std::max(command.queued_size(), 1);
    }
    call.operations = static_cast<uint32_t>(std::max(commands, 1));
  }
  return call;
}

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_CALL_DESCRIPTION_H_
