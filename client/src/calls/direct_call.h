// A request that is about one named node, and goes to no other.
#ifndef CLIENT_SRC_CALLS_DIRECT_CALL_H_
#define CLIENT_SRC_CALLS_DIRECT_CALL_H_

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "client/src/calls/operation.h"
#include "client/src/transport/node_error.h"
#include "proto/error_detail.h"

namespace quorate::client {

// A failure this fast is a refused connection. A slower one is a connect timeout, after which a
// retry may succeed if the machine or network is only slow for now.
constexpr Duration kRefusalMax = std::chrono::milliseconds(250);
constexpr Duration kReconnectPause = std::chrono::milliseconds(200);

// Sends the request at most once. It retries only after a connect timeout, when nothing can have
// been sent, and for half of the call's timeout. The threading rules of ClientCore apply.
template <class Request>
class DirectCall final : public std::enable_shared_from_this<DirectCall<Request>> {
 public:
  using Response = ResponseOf<Request>;
  using Finished = absl::AnyInvocable<void(const Result&, Response)>;
  struct Spec {
    std::string address;
    Request request;
    bool write = false;
    MonotonicTime deadline;
  };

  DirectCall(std::shared_ptr<CoreParts> parts, Spec spec, Finished handler)
      : parts_(std::move(parts)),
        spec_(std::move(spec)),
        began_(parts_->clock->Now()),
        handler_(std::move(handler)) {}

  void Send() {
    ++result_.attempts;
    parts_->transport->Call(
        spec_.address, spec_.request, spec_.deadline,
        [self = this->shared_from_this()](absl::StatusOr<Response> answer) {
          if (!self->MayConnectYet(answer.status()) || !self->SendLater(answer.status())) {
            self->Finish(std::move(answer));
          }
        });
  }

 private:
  [[nodiscard]] bool MayConnectYet(const absl::Status& status) const {
    const Duration passed = parts_->clock->Now() - began_;
    return IsNeverSent(status) && passed < (spec_.deadline - began_) / 2 &&
           (result_.attempts > 1 || passed > kRefusalMax);
  }

  // Returns false if the client is closed.
  [[nodiscard]] bool SendLater(const absl::Status& failure) {
    return parts_->wait_list->Park(
               parts_->clock->Now() + kReconnectPause,
               [self = this->shared_from_this(), failure](const absl::Status& status) {
                 status.ok() ? self->Send() : self->Finish(failure);
               }) != 0;
  }

  void Finish(absl::StatusOr<Response> answer) {
    if (!answer.ok()) {
      result_.status = answer.status();
      result_.reason = PublicReason(result_.status);
      const bool unknown = spec_.write && MayBeApplied(result_.status);
      result_.outcome = unknown ? Outcome::kUnknown : Outcome::kNotDone;
    }
    handler_(result_, std::move(answer).value_or(Response()));
  }

  const std::shared_ptr<CoreParts> parts_;
  const Spec spec_;
  const MonotonicTime began_;
  Finished handler_;
  Result result_;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_DIRECT_CALL_H_
