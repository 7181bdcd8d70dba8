// Sends any admin request as its row in proto/admin_methods.h says.
#ifndef CLIENT_SRC_ADMIN_ADMIN_CALL_H_
#define CLIENT_SRC_ADMIN_ADMIN_CALL_H_

#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "client/src/calls/call.h"
#include "client/src/calls/direct_call.h"
#include "client/src/client_core.h"
#include "proto/error_detail.h"

namespace quorate::client {

// The result of a call that has no wrapper in the public API.
template <class Request>
struct AdminResult : Result {
  ResponseOf<Request> response;
};

template <class R, class Request, class Fill>
void ClientCore::CallAdmin(const std::string& address, Request request, const AdminOptions& options,
                           Handler<R> handler, Fill fill) {
  const auto& row = kMethodOf<Request>;
  if constexpr (requires { request.set_dry_run(true); }) {
    request.set_dry_run(options.dry_run);
  } else if (row.writes() && options.dry_run) {
    handler(Refused<R>(InvalidField("dry_run", "this call has no dry run; nothing was done")));
    return;
  }
  auto finish = [handler = std::move(handler), fill = std::move(fill)](
                    const Result& ended, ResponseOf<Request> response) mutable {
    R result;
    static_cast<Result&>(result) = ended;
    if (result.ok()) {
      fill(std::move(response), result);
    }
    handler(std::move(result));
  };
  const bool write = row.writes() && !row.only_schedules && !options.dry_run;
  const MonotonicTime deadline = DeadlineAfter(options.timeout);
  if constexpr (kMethodOf<Request>.served_at == ServedAt::kNamedNode ||
                !kMethodOf<Request>.is_admin()) {
    typename DirectCall<Request>::Spec spec{
        .address = address, .request = std::move(request), .write = write, .deadline = deadline};
    std::make_shared<DirectCall<Request>>(parts_, std::move(spec), std::move(finish))->Send();
  } else {
    OperationSpec spec;
    spec.scope = row.served_at == ServedAt::kMetaLeader ? Scope::kMeta : Scope::kAnyNode;
    spec.deadline = deadline;
    spec.write = write;
    spec.repeatable = row.repeatable || options.dry_run;
    spec.bulk = row.bulk;
    StartCall(parts_, std::move(spec), std::move(request),
              [finish = std::move(finish)](const OperationResult& ended,
                                           ResponseOf<Request> response) mutable {
                finish(ResultOf<Result>(ended), std::move(response));
              });
  }
}

// Calls an admin method with its own messages, so that kvctl needs no wrapper for it. Only methods
// that are served at a named node use `address`. So does a data request, which is sent there once.
template <class Request>
void CallAdmin(Client& client, const std::string& address, Request request,
               const AdminOptions& options,
               std::type_identity_t<Handler<AdminResult<Request>>> handler) {
  ClientCore::Of(client).CallAdmin(address, std::move(request), options, std::move(handler),
                                   [](ResponseOf<Request> response, AdminResult<Request>& result) {
                                     result.response = std::move(response);
                                   });
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_ADMIN_ADMIN_CALL_H_
