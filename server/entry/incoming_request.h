#ifndef SERVER_ENTRY_INCOMING_REQUEST_H_
#define SERVER_ENTRY_INCOMING_REQUEST_H_

#include <concepts>
#include <memory>
#include <optional>
#include <utility>

#include "common/check.h"
#include "internal/v1/caller.pb.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"

namespace quorate {

// Returns the request's header, or null if its type has none.
template <class Request>
const kv::v1::RequestHeader* HeaderOf(const Request& request) {
  if constexpr (requires { request.header(); }) {
    return &request.header();
  } else {
    return nullptr;
  }
}

// A Reply that calls exactly one of its target's methods: OnReply, or OnDropped if the service
// destroys it unused, as a service does whose loops have stopped.
template <class Target, class Response>
class ReplyOnce {
 public:
  explicit ReplyOnce(std::shared_ptr<Target> target) : target_(std::move(target)) {}
  ReplyOnce(ReplyOnce&&) noexcept = default;
  ReplyOnce& operator=(ReplyOnce&&) = delete;
  ~ReplyOnce() {
    if (target_ != nullptr) {
      target_->OnDropped();
    }
  }

  void operator()(absl::StatusOr<Response>&& response) {
    QUORATE_CHECK(target_ != nullptr);  // a second reply
    std::exchange(target_, nullptr)->OnReply(std::move(response));
  }

 private:
  std::shared_ptr<Target> target_;
};

// What a front knows about a request besides its content.
struct RequestArrival {
  std::shared_ptr<const internal::v1::Caller> caller{};
  std::optional<MonotonicTime> deadline{};        // unset: the method's default timeout
  std::optional<MonotonicTime> time{};            // unset: now
  std::shared_ptr<std::atomic<bool>> given_up{};  // see CallContext
  // If this is an error, the request is counted and answered with it, and is not served.
  absl::Status refusal{};
};

// Takes one request through a node: it admits, traces, counts and logs it, calls the service, and
// responds exactly once. A front derives from it, fills in the request, and implements Respond.
//
// A shared_ptr must own it, since the service keeps it alive. Its calls must not overlap, and
// between Enter and Respond only the service may use it.
template <class Request, class Response = ResponseOf<Request>>
class IncomingRequest : public std::enable_shared_from_this<IncomingRequest<Request, Response>> {
 public:
  // `request` is the request to move or copy in, if the front has it already.
  template <class... Given>
  IncomingRequest(RequestEntry* entry, const EntryMethod& method, Given&&... request)
      : entry_(entry), method_(method), request_(std::forward<Given>(request)...) {}

  [[nodiscard]] Request& request() { return request_; }
  // The memory reserved for the request and its response. Keep it until the response is sent.
  [[nodiscard]] std::optional<AdmissionTicket>& ticket() { return ticket_; }

  // Reserves memory in place of the previous reservation. Enter does this itself, so a front calls
  // it only before it reads or parses a large request. Pass an error on as the arrival's refusal.
  [[nodiscard]] absl::Status Admit(size_t bytes) {
    return ticket_.emplace(&entry_->admission(), method_.kind)
        .Enter(bytes, Keyspace(), IsPipelined());
  }

  // Call one of these once. `serve` has the signature of RpcService::Call.
  template <class AnyRpc>
  void Enter(RequestArrival arrival, RpcService<AnyRpc>* service) {
    Enter(std::move(arrival), [service](const auto& context, const auto& request, auto reply) {
      service->Call(context, request, std::move(reply));
    });
  }
  void Enter(RequestArrival arrival,
             const std::invocable<CallContext, Request, Reply<Response>> auto& serve) {
    const kv::v1::RequestHeader* const header = HeaderOf(request_);
    const MonotonicTime now = arrival.time ? *arrival.time : entry_->clock().Now();
    logged_caller_ = arrival.caller;
    observation_.Begin(method_.metrics, header, now);
    if (arrival.refusal.ok() && !ticket_ && !method_.bypasses_limits) {
      arrival.refusal = Admit(request_.ByteSizeLong());
    }
    if (!arrival.refusal.ok()) {
      OnReply(std::move(arrival.refusal));
      return;
    }
    const CallContext context{.deadline = arrival.deadline.value_or(now + method_.default_timeout),
                              .trace_id = header != nullptr ? header->trace().trace_id() : "",
                              .trace = observation_.trace(),
                              .ticket = ticket_ ? &*ticket_ : nullptr,
                              .given_up = std::move(arrival.given_up),
                              .caller = std::move(arrival.caller),
                              .hold_request = [this] { return this->shared_from_this(); }};
    serve(context, request_, Reply<Response>(OwnReply(this->shared_from_this())));
  }

 protected:
  ~IncomingRequest() = default;

  [[nodiscard]] RequestKind kind() const { return method_.kind; }

  // Sends the response. It runs on any thread, possibly inside Enter, and must not block.
  virtual void Respond(absl::StatusOr<Response>&& response) = 0;
  // A front that cannot outlive the service overrides this to do nothing.
  virtual void OnDropped() { OnReply(NodeStoppingError(/*maybe_done=*/method_.writes)); }
  // Returns the keyspace that the request's memory is charged to.
  [[nodiscard]] virtual std::string_view Keyspace() { return KeyspaceInHeader(request_); }
  [[nodiscard]] virtual bool IsPipelined() { return false; }

 private:
  using OwnReply = ReplyOnce<IncomingRequest, Response>;
  friend OwnReply;

  void OnReply(absl::StatusOr<Response>&& response) {
    if (response.ok() && ticket_ && !method_.front_charges_response) {
      if constexpr (!std::is_same_v<Response, kv::v1::ScanResponse>) {
        ticket_->Answered(response->ByteSizeLong());
      } else if (absl::Status full = ticket_->ChargePage(response->ByteSizeLong()); !full.ok()) {
        response = std::move(full);
      }
    }
    observation_.End(response.status(), entry_->clock(), [this] {
      RequestDescription description{
          .peer = logged_caller_ != nullptr ? logged_caller_->address() : "",
          .header = HeaderOf(request_)};
      if constexpr (requires(Request typed) { typed.key(); }) {
        description.key_bytes = request_.key().size();
      }
      return description;
    });
    Respond(std::move(response));
  }

  RequestEntry* const entry_;
  const EntryMethod method_;
  Request request_;
  std::shared_ptr<const internal::v1::Caller> logged_caller_;
  std::optional<AdmissionTicket> ticket_;
  RequestObservation observation_;
};

}  // namespace quorate

#endif  // SERVER_ENTRY_INCOMING_REQUEST_H_
