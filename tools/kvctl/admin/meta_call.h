#ifndef TOOLS_KVCTL_ADMIN_META_CALL_H_
#define TOOLS_KVCTL_ADMIN_META_CALL_H_

#include <utility>

#include "client/src/admin/admin_call.h"
#include "client/src/wait.h"
#include "quorate/client.h"

namespace quorate::kvctl {

// Calls a method of the meta leader, or of any node, that the library has no wrapper for, and waits
// for the result.
template <class Request>
client::AdminResult<Request> CallMetaLeader(client::Client* client, Request request,
                                            const client::AdminOptions& options) {
  return client::Wait<client::AdminResult<Request>>([&](auto handler) {
    client::CallAdmin(*client, /*address=*/"", std::move(request), options, std::move(handler));
  });
}

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_META_CALL_H_
