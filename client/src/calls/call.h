// An Operation that carries one kind of request.
#ifndef CLIENT_SRC_CALLS_CALL_H_
#define CLIENT_SRC_CALLS_CALL_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "client/src/calls/operation.h"
#include "client/src/convert.h"
#include "client/src/session_tokens.h"

namespace quorate::client {

// Keeps the request for repeats and hands the response of the attempt that succeeded to `finish`
// (empty unless the outcome is kDone).
template <class Request, class Response>
class Call final : public Operation {
 public:
  using FinishHandler = absl::AnyInvocable<void(OperationResult, Response)>;

  Call(std::shared_ptr<CoreParts> parts, OperationSpec spec, Request request, FinishHandler finish)
      : Operation(std::move(parts), std::move(spec)),
        request_(std::move(request)),
        finish_(std::move(finish)) {}

 private:
  void Send(const Target& target, const AttemptHeader& attempt, MonotonicTime deadline) override {
    if constexpr (requires { request_.mutable_header(); }) {
      auto* header = request_.mutable_header();
      header->set_placement_epoch(attempt.placement_epoch);
      header->set_policy_epoch(attempt.policy_epoch);
      header->set_cluster(attempt.cluster);
      header->set_timeout_ms(attempt.timeout_ms);
      if (attempt.request_id) {
        ToWire(*attempt.request_id, header->mutable_request_id());
      }
      if (session() != nullptr) {
        *header->mutable_session_token() = session()->PartOf(attempt.hash);
      }
    }
    parts().transport->Call(target.address, request_, deadline,
                            [self = std::static_pointer_cast<Call>(shared_from_this()), target,
                             mark = attempt.mark](absl::StatusOr<Response> answer) {
                              if (!self->ClaimAnswer(mark, answer.status(), /*late_counts=*/true)) {
                                return;
                              }
                              if (!answer.ok()) {
                                self->OnAttemptEnd(target, answer.status());
                                return;
                              }
                              self->response_ = std::move(*answer);
                              if constexpr (requires { self->response_.header(); }) {
                                self->NoteReceipt(target, self->response_.header().receipt());
                                self->parts().ids->NoteClusterTime(
                                    self->response_.header().cluster_time_us(),
                                    self->parts().clock->Now());
                                if (self->session() != nullptr) {
                                  self->session()->Add(self->response_.header().session_token());
                                }
                              }
                              self->OnAttemptEnd(target, absl::OkStatus());
                            });
  }

  void Finish(OperationResult ended) override {
    // Free the request, since an abandoned attempt may keep this alive; but not during a send.
    if (ended.attempts > 1 && !IsSending()) {
      Request().Swap(&request_);
    }
    finish_(std::move(ended), std::move(response_));
  }

  Request request_;
  FinishHandler finish_;
  Response response_;
};

template <class Request>
void StartCall(std::shared_ptr<CoreParts> parts, OperationSpec spec, Request request,
               absl::AnyInvocable<void(OperationResult, ResponseOf<Request>)> finish) {
  std::make_shared<Call<Request, ResponseOf<Request>>>(std::move(parts), std::move(spec),
                                                       std::move(request), std::move(finish))
      ->Start();
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_CALL_H_
