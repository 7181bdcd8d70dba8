#include "server/service/forwarding/forwarding_service.h"

#include <type_traits>
#include <utility>

#include "server/service/forwarding/forwarded_batch.h"
#include "server/service/forwarding/forwarded_call.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/validate.h"

namespace quorate {

using internal::v1::PassedAnswer;
using internal::v1::PassedRequest;

template <class Request, class Response>
Reply<Response> ForwardingService::Passing(const CallContext& call, const Request& request,
                                           Places<Request, Response> places,
                                           Reply<Response> reply) {
  if (request.header().placement_epoch() != 0) {
    return reply;
  }
  CallContext timed = call;
  timed.deadline = DeadlineOf(call, request.header().timeout_ms(), context_.parts().clock->Now());
  return [this, timed = std::move(timed), kept = request, places,
          reply = std::move(reply)](absl::StatusOr<Response> own) mutable {
    if constexpr (std::is_same_v<Request, kv::v1::BatchRequest>) {
      // Such a batch fails as a whole only for what no other node would take either.
      if (!kept.atomic()) {
        own.ok() ? ForwardedBatch::Start(&context_, std::move(timed), std::move(kept),
                                         *std::move(own), std::move(reply))
                 : reply(std::move(own));
        return;
      }
    }
    if (!IsForAnotherNode(own.status())) {
      reply(std::move(own));
      return;
    }
    PassedRequest passed = PassedFor(timed);
    *(passed.*places.request)() = std::move(kept);
    ForwardedCall::Start(
        &context_, std::move(timed), std::move(passed), own.status(),
        [places, reply = std::move(reply)](absl::StatusOr<PassedAnswer> answer) mutable {
          answer.ok() ? reply(std::move(*((*answer).*places.response)())) : reply(answer.status());
        });
  };
}

void ForwardingService::Get(const CallContext& call, const kv::v1::GetRequest& request,
                            Reply<kv::v1::GetResponse> reply) {
  here_->Get(call, request,
             Passing(call, request, {&PassedRequest::mutable_get, &PassedAnswer::mutable_get},
                     std::move(reply)));
}

void ForwardingService::Put(const CallContext& call, const kv::v1::PutRequest& request,
                            Reply<kv::v1::PutResponse> reply) {
  here_->Put(call, request,
             Passing(call, request, {&PassedRequest::mutable_put, &PassedAnswer::mutable_put},
                     std::move(reply)));
}

void ForwardingService::Delete(const CallContext& call, const kv::v1::DeleteRequest& request,
                               Reply<kv::v1::DeleteResponse> reply) {
  here_->Delete(
      call, request,
      Passing(call, request, {&PassedRequest::mutable_delete_, &PassedAnswer::mutable_delete_},
              std::move(reply)));
}

void ForwardingService::Increment(const CallContext& call, const kv::v1::IncrementRequest& request,
                                  Reply<kv::v1::IncrementResponse> reply) {
  here_->Increment(
      call, request,
      Passing(call, request, {&PassedRequest::mutable_increment, &PassedAnswer::mutable_increment},
              std::move(reply)));
}

void ForwardingService::Touch(const CallContext& call, const kv::v1::TouchRequest& request,
                              Reply<kv::v1::TouchResponse> reply) {
  here_->Touch(call, request,
               Passing(call, request, {&PassedRequest::mutable_touch, &PassedAnswer::mutable_touch},
                       std::move(reply)));
}

void ForwardingService::Batch(const CallContext& call, const kv::v1::BatchRequest& request,
                              Reply<kv::v1::BatchResponse> reply) {
  here_->Batch(call, request,
               Passing(call, request, {&PassedRequest::mutable_batch, &PassedAnswer::mutable_batch},
                       std::move(reply)));
}

void ForwardingService::ScanPage(const CallContext& call, const kv::v1::ScanRequest& request,
                                 Reply<kv::v1::ScanResponse> reply) {
  here_->ScanPage(call, request, std::move(reply));
}

}  // namespace quorate
