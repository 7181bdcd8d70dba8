#include "server/service/forwarding/forwarding_client.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "proto/error_detail.h"
#include "server/service/batch_plan.h"

namespace quorate {
namespace {

template <class Response>
Reply<Response> ReplyInto(Response* (internal::v1::PassedAnswer::*place)(),
                          Callback<internal::v1::PassedAnswer> done) {
  return [place, done = std::move(done)](absl::StatusOr<Response> response) mutable {
    if (!response.ok()) {
      done(response.status());
      return;
    }
    internal::v1::PassedAnswer answer;
    *(answer.*place)() = *std::move(response);
    done(std::move(answer));
  };
}

}  // namespace

bool Writes(const internal::v1::PassedRequest& request) {
  const auto& operations = request.batch().operations();
  return request.has_batch() ? std::any_of(operations.begin(), operations.end(), IsWrite)
                             : !request.has_get();
}

internal::v1::PassedRequest PassedFor(const CallContext& call) {
  internal::v1::PassedRequest request;
  if (call.caller != nullptr) {
    *request.mutable_caller() = *call.caller;
  }
  return request;
}

void ServePassed(KeyValueService* service, CallContext call,
                 const internal::v1::PassedRequest& request,
                 Callback<internal::v1::PassedAnswer> done) {
  using internal::v1::PassedAnswer;
  using internal::v1::PassedRequest;
  if (request.has_caller()) {
    call.caller = std::make_shared<const internal::v1::Caller>(request.caller());
  }
  switch (request.request_case()) {
    case PassedRequest::kGet:
      service->Get(call, request.get(), ReplyInto(&PassedAnswer::mutable_get, std::move(done)));
      return;
    case PassedRequest::kPut:
      service->Put(call, request.put(), ReplyInto(&PassedAnswer::mutable_put, std::move(done)));
      return;
    case PassedRequest::kDelete:
      service->Delete(call, request.delete_(),
                      ReplyInto(&PassedAnswer::mutable_delete_, std::move(done)));
      return;
    case PassedRequest::kIncrement:
      service->Increment(call, request.increment(),
                         ReplyInto(&PassedAnswer::mutable_increment, std::move(done)));
      return;
    case PassedRequest::kTouch:
      service->Touch(call, request.touch(),
                     ReplyInto(&PassedAnswer::mutable_touch, std::move(done)));
      return;
    case PassedRequest::kBatch:
      service->Batch(call, request.batch(),
                     ReplyInto(&PassedAnswer::mutable_batch, std::move(done)));
      return;
    case PassedRequest::REQUEST_NOT_SET:
      break;
  }
  done(InvalidField("request", "is of a kind that the node which was to serve it does not know"));
}

}  // namespace quorate
