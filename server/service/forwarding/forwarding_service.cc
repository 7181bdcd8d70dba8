#include "server/service/forwarding/forwarding_service.h"

#include <type_traits>
#include <utility>
#include <variant>

#include "server/service/forwarding/forwarded_batch.h"
#include "server/service/forwarding/forwarded_call.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/validate.h"

namespace quorate {

using internal::v1::ForwardedRequest;
using internal::v1::ForwardedResponse;

template <class Request, class Response>
Reply<Response> ForwardingService::OrForwarded(const CallContext& call, const Request& request,
                                               Reply<Response> reply) {
  CallContext timed = call;
  timed.deadline = DeadlineOf(call, request.header().timeout_ms(), context_.parts().clock->Now());
  return [this, timed = std::move(timed), kept = request,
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
    ForwardedRequest forwarded = NewForwardedRequest(timed);
    *FieldFor<Request>(&forwarded) = std::move(kept);
    ForwardedCall::Start(
        &context_, std::move(timed), std::move(forwarded), own.status(),
        [reply = std::move(reply)](absl::StatusOr<ForwardedResponse> answer) mutable {
          answer.ok() ? reply(std::move(*FieldFor<Request>(&*answer))) : reply(answer.status());
        });
  };
}

void ForwardingService::Dispatch(const CallContext& call, const KeyValueRpc& rpc) {
  if (const auto* const execute = std::get_if<Rpc<internal::v1::ExecuteRequest>>(&rpc)) {
    redis_.Execute(call, execute->request, std::move(execute->done));
    return;
  }
  std::visit(
      [&]<class Request>(const Rpc<Request>& each) {
        if constexpr (kMethodOf<Request>.served_at == ServedAt::kPartition) {
          if (each.request.header().placement_epoch() == 0) {
            each.done = OrForwarded(call, each.request, std::move(each.done));
          }
        }
      },
      rpc);
  here_->Dispatch(call, rpc);
}

}  // namespace quorate
