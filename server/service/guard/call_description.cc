#include "server/service/guard/call_description.h"

#include "proto/keyspace_settings.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {

CallDescription::CallDescription(std::string_view method_name, Permission needed,
                                 std::string_view keyspace)
    : method(method_name), permission(needed) {
  if (is_for_keys()) {
    need.right = changes() ? kv::v1::RIGHT_WRITE : kv::v1::RIGHT_READ;
  } else if (permission != Permission::kNodeStatus && permission != Permission::kAnyUser) {
    need.right = kv::v1::RIGHT_ADMIN;
  }
  if (is_for_keys() || permission == Permission::kKeyspaceAdmin) {
    // A name that is too long must not be cut to a valid one.
    need.keyspace = RealName(keyspace).substr(0, kKeyspaceNameBytesMax + 1);
  }
  need.always = permission == Permission::kChangeUsers;
}

}  // namespace quorate
