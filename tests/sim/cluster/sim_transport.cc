#include "tests/sim/cluster/sim_transport.h"

#include <fmt/format.h>

#include "internal/v1/caller.pb.h"
#include "proto/error_detail.h"
#include "server/entry/incoming_request.h"
#include "server/front/grpc/grpc_server.h"
#include "tests/sim/cluster/sim_watch_line.h"

namespace quorate::sim {
namespace {

// Of a message, either way, as in production.
size_t MessageBytesMax() {
  static const size_t max = GrpcServerOptions().message_bytes_max;
  return max;
}

// What gRPC says of one; no detail, so nobody knows what became of the call.
absl::Status TooLarge(size_t bytes) {
  return absl::ResourceExhaustedError(
      fmt::format("message larger than max ({} vs. {})", bytes, MessageBytesMax()));
}

template <class Request>
auto* ServiceFor(const SimServer& server) {
  if constexpr (kMethodOf<Request>.is_admin()) {
    return server.admin;
  } else {
    return server.key_value;
  }
}

}  // namespace

// One call's end: the first of answer, refusal and deadline counts.
template <class Response>
struct SimTransport::PendingCall {
  client::Done<Response> done;

  void Finish(absl::StatusOr<Response> result) {
    if (auto taken = std::exchange(done, nullptr)) {
      taken(std::move(result));
    }
  }
};

// The node's end of a call. It shares the entry, whose process may end before the answer arrives.
template <class Request, class Response>
class SimTransport::Incoming final : public IncomingRequest<Request> {
 public:
  Incoming(SimTransport* transport, std::shared_ptr<RequestEntry> entry, std::string address,
           std::shared_ptr<PendingCall<Response>> call, const Request& request)
      : IncomingRequest<Request>(entry.get(), entry->MethodFor<Request>(), request),
        transport_(transport),
        entry_(std::move(entry)),
        address_(std::move(address)),
        call_(std::move(call)) {}
  ~Incoming() { this->ticket().reset(); }

 private:
  void OnDropped() override {}  // the process has crashed
  void Respond(absl::StatusOr<Response>&& result) override {
    const size_t bytes = result.ok() ? result->ByteSizeLong() : 0;
    transport_->refused_as_full_ += ReasonOf(result.status()) == kv::v1::REASON_QUEUE_FULL ? 1 : 0;
    if (bytes > MessageBytesMax()) {
      result = TooLarge(bytes);
    }
    transport_->network_->Deliver(
        address_, transport_->name_,
        [this, held = this->shared_from_this(), answer = std::move(result)]() mutable {
          held->ticket().reset();
          call_->Finish(std::move(answer));
        },
        bytes);
  }

  SimTransport* const transport_;
  const std::shared_ptr<RequestEntry> entry_;
  const std::string address_;
  const std::shared_ptr<PendingCall<Response>> call_;
};

template <class Request, class Response>
void SimTransport::Carry(const std::string& address, const Request& request, MonotonicTime deadline,
                         client::Done<Response> done) {
  auto call = std::make_shared<PendingCall<Response>>();
  call->done = std::move(done);
  const Duration left = deadline - clock_->Now();
  scheduler_->At(clock_->ToVirtual(deadline), "call deadline", kNoNode, [call] {
    call->Finish(absl::DeadlineExceededError("no answer before the deadline"));
  });
  if (!network_->IsUp(address)) {
    scheduler_->After(std::chrono::microseconds(200), "connection refused", kNoNode, [call] {
      call->Finish(
          MakeError(kv::v1::REASON_WRONG_NODE, kv::v1::OUTCOME_NOT_DONE, "connection refused"));
    });
    return;
  }
  const size_t bytes = request.ByteSizeLong();
  if (bytes > MessageBytesMax()) {
    scheduler_->After(Duration::zero(), "call too large", kNoNode,
                      [call, bytes] { call->Finish(TooLarge(bytes)); });
    return;
  }
  auto arrive = [this, address, request, left, call] {
    const SimServer server = resolve_(address);
    if (ServiceFor<Request>(server) == nullptr) {
      return;
    }
    server.entry->Tick();
    auto caller = server.caller;
    if (!region_.empty()) {
      auto named = std::make_shared<internal::v1::Caller>(caller == nullptr ? internal::v1::Caller()
                                                                            : *caller);
      named->set_region(region_);
      caller = std::move(named);
    }
    std::make_shared<Incoming<Request, Response>>(this, server.entry, address, call, request)
        ->Enter({.caller = std::move(caller), .deadline = server.clock->Now() + left},
                ServiceFor<Request>(server));
  };
  network_->Deliver(name_, address, std::move(arrive), bytes);
}

template <class Request, class Response>
void SimTransport::Send(const std::string& address, const Request& request, MonotonicTime deadline,
                        client::Done<Response> done) {
  if constexpr (kMethodOf<Request>.served_at == ServedAt::kPartition) {
    const std::string other = detour_(address);
    if (!other.empty()) {
      Request unrouted = request;
      unrouted.mutable_header()->clear_placement_epoch();
      Carry(other, unrouted, deadline, std::move(done));
      return;
    }
  }
  Carry(address, request, deadline, std::move(done));
}

void SimTransport::Dispatch(const std::string& address, MonotonicTime deadline,
                            const client::ClientRpc& rpc) {
  VisitRpc(rpc, [&](const auto& request, auto done) {
    Send(address, request, deadline, std::move(done));
  });
}

std::unique_ptr<client::WatchChannel> SimTransport::Watch(const std::string& address,
                                                          const kv::v1::WatchRequest& request) {
  return OpenWatchLine({.scheduler = scheduler_,
                        .network = network_,
                        .client = name_,
                        .address = address,
                        .resolve = resolve_,
                        .message_bytes_max = MessageBytesMax()},
                       request);
}

}  // namespace quorate::sim
