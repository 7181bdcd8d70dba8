#ifndef TESTS_SIM_CLUSTER_META_CALL_H_
#define TESTS_SIM_CLUSTER_META_CALL_H_

#include <type_traits>
#include <utility>

#include "client/src/admin/admin_call.h"
#include "tests/sim/cluster/sim_client.h"

namespace quorate::sim {

// Calls a method of the meta leader that the library has no wrapper for.
template <class Request>
void CallMetaLeader(SimClient* sender, Request request, Duration timeout,
                    std::type_identity_t<client::Handler<client::AdminResult<Request>>> handler) {
  sender->core().CallAdmin(
      /*address=*/"", std::move(request), {.timeout = timeout}, std::move(handler),
      [](auto response, auto& result) { result.response = std::move(response); });
}

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_META_CALL_H_
