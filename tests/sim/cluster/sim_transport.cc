#include "tests/sim/cluster/sim_transport.h"

#include <fmt/format.h>

#include "proto/error_detail.h"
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

// The admission may belong to a process that is no more.
struct SimTransport::Ticket {
  Ticket(std::shared_ptr<Admission> of, RequestKind kind)
      : admission(std::move(of)), place(admission.get(), kind) {}

  const std::shared_ptr<Admission> admission;
  AdmissionTicket place;
};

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
  auto arrive = [this, address, request, bytes, left, call] {
    const SimServer server = resolve_(address);
    if (ServiceFor<Request>(server) == nullptr) {
      return;
    }
    auto ticket = std::make_shared<Ticket>(server.admission, RequestKindOf<Request>());
    server.admission->Tick(server.clock->Now(), /*memory_bytes=*/0);
    if (absl::Status refused = ticket->place.Enter(bytes, KeyspaceInHeader(request));
        !refused.ok()) {
      return Answer<Response>(address, call, nullptr, std::move(refused));
    }
    CallContext context;
    context.deadline = server.clock->Now() + left;
    context.ticket = &ticket->place;
    context.caller = server.caller;
    ServiceFor<Request>(server)->Call(
        context, request,
        [this, address, call, held = std::move(ticket)](absl::StatusOr<Response> result) mutable {
          Answer(address, call, std::move(held), std::move(result));
        });
  };
  network_->Deliver(name_, address, std::move(arrive), bytes);
}

template <class Response>
void SimTransport::Answer(const std::string& address,
                          const std::shared_ptr<PendingCall<Response>>& call,
                          std::shared_ptr<Ticket> ticket, absl::StatusOr<Response> result) {
  const size_t bytes = result.ok() ? result->ByteSizeLong() : 0;
  if (ticket != nullptr) {
    ticket->place.Answered(bytes);
  }
  refused_as_full_ += ReasonOf(result.status()) == kv::v1::REASON_QUEUE_FULL ? 1 : 0;
  if (bytes > MessageBytesMax()) {
    result = TooLarge(bytes);
  }
  network_->Deliver(
      address, name_,
      [call, held = std::move(ticket), answer = std::move(result)]() mutable {
        held.reset();
        call->Finish(std::move(answer));
      },
      bytes);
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
