#ifndef SERVER_EXCHANGE_PEER_RPC_H_
#define SERVER_EXCHANGE_PEER_RPC_H_

#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>

#include "internal/v1/peer.pb.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/exchange/pending_rpcs.h"

namespace quorate {

template <auto kField>
using EnvelopeField =
    std::remove_pointer_t<std::invoke_result_t<decltype(kField), internal::v1::Envelope>>;

// Both ends of one kind of call between nodes, named by the `mutable_` accessors of its two
// envelope fields. Both messages carry the call's number in `rpc_id`. A request is sent once, and
// the network may lose or duplicate it. PendingRpcs describes threads, limits and cancellation.
template <auto kRequest, auto kResponse, class Done = Callback<EnvelopeField<kResponse>>>
class PeerRpc : public PendingRpcs<EnvelopeField<kResponse>, Done> {
 public:
  using Envelope = internal::v1::Envelope;
  using Request = EnvelopeField<kRequest>;
  using Response = EnvelopeField<kResponse>;
  // Replies to one request. It may outlive the PeerRpc, but not the messenger.
  struct Responder {
    PeerMessenger* messenger;
    Envelope received;  // without the request
    uint64_t number;
    void operator()(Response&& response) const {
      messenger->Reply(received, Pack<kResponse>(number, std::move(response)));
    }
  };

  // The pointers must outlive it. `clock` and `control` may be null if no call has a timer.
  PeerRpc(const Clock* clock, Executor* control, PeerMessenger* messenger, uint64_t nonce)
      : PendingRpcs<Response, Done>(control, nonce), clock_(clock), messenger_(messenger) {}

  [[nodiscard]] bool IsLocal(NodeId node) const { return node == messenger_->node_id(); }

  // Calls another node. `done` runs once, by `until`, with the response or an error of Open.
  void Call(NodeId node, Request&& request, MonotonicTime until, Done done) {
    if (absl::Status status = SetTimeout(request, until); !status.ok()) {
      done(std::move(status));
    } else if (const auto number = this->Open(until, std::move(done))) {
      Send(node, *number, std::move(request));
    }
  }
  // Ends the call that a response belongs to, or runs `handler(Request&&, Responder&&)`.
  void Receive(Envelope&& envelope, auto handler) {
    if (envelope.control_case() == response_case_) {
      Response& response = *(envelope.*kResponse)();
      const uint64_t number = response.rpc_id();
      this->End(number, std::move(response));
      return;
    }
    Request request = std::move(*(envelope.*kRequest)());
    Responder reply{messenger_, std::move(envelope), request.rpc_id()};
    handler(std::move(request), std::move(reply));
  }

  // These send one message of a call. They drop it if the node's address is unknown.
  void Send(NodeId node, uint64_t number, Request&& request) const {
    messenger_->Send(node, Pack<kRequest>(number, std::move(request)));
  }
  void Reply(NodeId node, uint64_t number, Response&& response) const {
    messenger_->Send(node, Pack<kResponse>(number, std::move(response)));
  }

  // A deadline travels as `timeout_ms`, because nodes share no clock. Both ends cap it.
  [[nodiscard]] absl::Status SetTimeout(Request& request, MonotonicTime until) const {
    const int64_t left = (until - clock_->Now()) / std::chrono::milliseconds(1);
    request.set_timeout_ms(static_cast<uint32_t>(std::clamp<int64_t>(left, 0, kRpcTimeoutMsMax)));
    return left > 0 ? absl::OkStatus()
                    : absl::DeadlineExceededError(
                          "the deadline passed before another node could be asked");
  }
  [[nodiscard]] MonotonicTime DeadlineOf(const Request& request) const {
    return clock_->Now() +
           std::chrono::milliseconds(std::min(kRpcTimeoutMsMax, request.timeout_ms()));
  }

 private:
  static constexpr uint32_t kRpcTimeoutMsMax = 60'000;

  template <auto kField>
  static Envelope Pack(uint64_t number, EnvelopeField<kField>&& message) {
    message.set_rpc_id(number);
    Envelope envelope;
    *(envelope.*kField)() = std::move(message);
    return envelope;
  }

  const Clock* const clock_;
  PeerMessenger* const messenger_;
  const Envelope::ControlCase response_case_ = Pack<kResponse>(0, {}).control_case();
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_PEER_RPC_H_
