#ifndef SERVER_FRONT_GRPC_GRPC_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_CALL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <grpcpp/impl/codegen/proto_utils.h>
#include <atomic>
#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "common/check.h"
#include "internal/v1/caller.pb.h"
#include "proto/grpc_status.h"
#include "server/entry/admission.h"
#include "server/entry/request_metrics.h"
#include "server/entry/services.h"
#include "server/front/grpc/grpc_call_context.h"
#include "server/front/grpc/grpc_incoming_call.h"
#include "server/front/pending_writes.h"
#include "server/runtime/connection_corks.h"
#include "server/runtime/grpc_completion_loop.h"

namespace quorate {

// The state that a server's calls share. It outlives them.
struct GrpcCallEnvironment {
  const Clock* clock;
  GrpcWork* work;
  Admission* admission;
  PendingWrites* writes;
  ConnectionCorks* corks;
  Executor* parser = nullptr;  // for large requests; null: the pollers parse them too
};

// Replies exactly once. If the service drops it, for example because its loops have stopped, the
// client is told that the node is stopping.
template <class Call, class Answer>
class GrpcReplyOnce {
 public:
  explicit GrpcReplyOnce(Call* call) : call_(call) {}
  GrpcReplyOnce(GrpcReplyOnce&& other) noexcept : call_(std::exchange(other.call_, nullptr)) {}
  GrpcReplyOnce& operator=(GrpcReplyOnce&&) = delete;
  ~GrpcReplyOnce() {
    if (call_ != nullptr) {
      call_->Reply(DroppedReplyError(call_->writes()));
    }
  }

  void operator()(absl::StatusOr<Answer> answer) {
    QUORATE_CHECK(call_ != nullptr);  // a second reply
    std::exchange(call_, nullptr)->Reply(std::move(answer));
  }

 private:
  Call* call_;
};

// A unary method and its handler.
template <class Request, class Response>
struct GrpcUnaryMethod : GrpcMethod {
  std::function<void(const CallContext&, const Request&, Reply<Response>)> serve;
  bool writes = false;  // a lost reply leaves the outcome unknown
  RequestKind kind = RequestKind::kAdmin;
  Duration default_timeout = std::chrono::seconds(5);  // for callers that give no deadline
};

// One unary call on the completion queue. It deletes itself once the service has no more use for
// the request and the reply is sent or the client is gone. The reply may come on any thread.
template <class Request, class Response>
class GrpcUnaryCall final : public GrpcIncomingCall, public PendingWrites::Write {
 public:
  using Method = GrpcUnaryMethod<Request, Response>;

  // Waits for one more call of the method.
  static void Accept(const Method* method, const GrpcCallEnvironment& environment) {
    auto* call = new GrpcUnaryCall(method, environment);
    method->Accept(&call->server_context_, &call->stream_, environment.work, call, &call->encoded_);
  }

  void Reply(absl::StatusOr<Response> answer) {
    Observe(answer.status());
    environment_.writes->Begin(this);
    // Finish must come last: once the reply is sent, another thread may delete the call.
    if (!answer.ok()) {
      stream_.FinishWithError(ToGrpc(answer.status()), this);
      return;
    }
    ticket_.Answered(answer->ByteSizeLong());
    stream_.Finish(*answer, grpc::Status::OK, this);
  }

  void CutOff() override { CancelUnread(server_context_); }

  [[nodiscard]] bool writes() const { return method_->writes; }

 private:
  static constexpr size_t kLargeBytes = size_t{2} << 20;

  GrpcUnaryCall(const Method* method, const GrpcCallEnvironment& environment)
      : GrpcIncomingCall(method, environment.clock),
        method_(method),
        environment_(environment),
        stream_(&server_context_),
        ticket_(environment.admission, method->kind) {
    environment_.work->Begin();
  }

  void Abandon() override { End(); }
  void AcceptNext() override { Accept(method_, environment_); }
  void ReadRequest() override { stream_.Read(&encoded_, this); }
  void Refuse(const absl::Status& status) override {
    environment_.writes->Begin(this);
    stream_.FinishWithError(ToGrpc(status), this);
    Release();
  }
  void OnWritten(bool /*ok*/) override {
    environment_.writes->End(this);
    Release();
  }

  void Observe(const absl::Status& status) {
    observation_.End(status, *environment_.clock, [this] {
      return RequestDescription{.peer = server_context_.peer(),
                                .header = HeaderOf(request_),
                                .key_bytes = KeyBytesOf(request_)};
    });
  }

  // Frees the encoded request.
  [[nodiscard]] bool Parse() {
    return grpc::SerializationTraits<Request>::Deserialize(&encoded_, &request_).ok();
  }

  // A large request is parsed only if there is memory for it, and not by a poller.
  void Serve() override {
    const size_t bytes = encoded_.Length();
    const bool is_large = bytes >= kLargeBytes && environment_.parser != nullptr;
    if constexpr (requires { request_.header(); }) {
      static_assert(Request::kHeaderFieldNumber == 1);
      if (is_large) {
        PeekHeader(&encoded_, request_.mutable_header());
      }
    }
    if (!is_large && !Parse()) {
      Refuse(UnreadableRequest());
      return;
    }
    observation_.Begin(method_->metrics, HeaderOf(request_), environment_.clock->Now());
    if (absl::Status admission = ticket_.Enter(bytes, KeyspaceInHeader(request_));
        !admission.ok()) {
      Fail(admission);
    } else if (is_large) {
      environment_.parser->Post([this] { Parse() ? Dispatch() : Fail(UnreadableRequest()); });
    } else {
      Dispatch();
    }
  }

  void Fail(const absl::Status& status) {
    encoded_.Clear();
    Observe(status);
    Refuse(status);
  }

  void Dispatch() {
    CallContext context = MakeCallContext(server_context_, HeaderOf(request_),
                                          method_->default_timeout, *environment_.clock);
    context.trace = observation_.trace();
    context.ticket = &ticket_;
    context.caller = caller_;
    context.hold_request = [this] {
      holders_.fetch_add(1, std::memory_order_relaxed);
      return std::shared_ptr<GrpcUnaryCall>(this, [](GrpcUnaryCall* call) { call->Release(); });
    };
    if (method_->kind == RequestKind::kRead) {  // most are answered at once
      environment_.corks->BeforeAnswer(context.caller->address());
    }
    method_->serve(context, request_, GrpcReplyOnce<GrpcUnaryCall, Response>(this));
    Release();
  }

  void Release() {
    if (holders_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      End();
    }
  }
  void End() {
    GrpcWork* const work = environment_.work;
    delete this;
    work->End();
  }

  const Method* const method_;
  const GrpcCallEnvironment environment_;
  grpc::ByteBuffer encoded_;
  Request request_;
  grpc::ServerAsyncReader<Response, grpc::ByteBuffer> stream_;
  RequestObservation observation_;
  AdmissionTicket ticket_;
  // One reference is for the service's use of the request, and one for sending the reply.
  std::atomic<int> holders_{2};
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_CALL_H_
