#include "server/service/forwarding/forwarding_client.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "proto/error_detail.h"
#include "server/service/batch_plan.h"

namespace quorate {

bool Writes(const internal::v1::ForwardedRequest& request) {
  if (request.has_transact()) {
    return PermissionForTransact(request.transact()) != Permission::kRead;
  }
  if (request.has_execute()) {
    return PermissionForExecute(request.execute()) != Permission::kRead;
  }
  const auto& operations = request.batch().operations();
  return request.has_batch() ? std::any_of(operations.begin(), operations.end(), IsWrite)
                             : !request.has_get() && !request.has_records();
}

internal::v1::ForwardedRequest NewForwardedRequest(const CallContext& call) {
  internal::v1::ForwardedRequest request;
  if (call.caller != nullptr) {
    *request.mutable_caller() = *call.caller;
  }
  return request;
}

void ServeForwarded(KeyValueService* service, CallContext call,
                    const internal::v1::ForwardedRequest& request,
                    Callback<internal::v1::ForwardedResponse> done) {
  using internal::v1::ForwardedRequest;
  if (request.has_caller()) {
    call.caller = std::make_shared<const internal::v1::Caller>(request.caller());
  }
  const auto serve = [&]<class Request>(const Request& typed) {
    service->Call(call, typed,
                  [done = std::move(done)](absl::StatusOr<ResponseOf<Request>> response) mutable {
                    if (!response.ok()) {
                      done(response.status());
                      return;
                    }
                    internal::v1::ForwardedResponse answer;
                    *FieldFor<Request>(&answer) = *std::move(response);
                    done(std::move(answer));
                  });
  };
  switch (request.request_case()) {
    case ForwardedRequest::kGet:
      return serve(request.get());
    case ForwardedRequest::kPut:
      return serve(request.put());
    case ForwardedRequest::kDelete:
      return serve(request.delete_());
    case ForwardedRequest::kIncrement:
      return serve(request.increment());
    case ForwardedRequest::kTouch:
      return serve(request.touch());
    case ForwardedRequest::kBatch:
      return serve(request.batch());
    case ForwardedRequest::kTransact:
      return serve(request.transact());
    case ForwardedRequest::kExecute:
      return serve(request.execute());
    case ForwardedRequest::kStep:
    case ForwardedRequest::kStuck:
    case ForwardedRequest::kMarkDeciding:
    case ForwardedRequest::kRecords:
    case ForwardedRequest::REQUEST_NOT_SET:
      break;
  }
  done(InvalidField("request", "was forwarded to a node that does not support it"));
}

}  // namespace quorate
