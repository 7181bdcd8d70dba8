#ifndef SERVER_FRONT_GRPC_GRPC_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_CALL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <grpcpp/impl/codegen/proto_utils.h>
#include <atomic>
#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "proto/grpc_status.h"
#include "server/entry/incoming_request.h"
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
  RequestEntry* entry;
  PendingWrites* writes;
  ConnectionCorks* corks;
  Executor* parser = nullptr;  // for large requests; null: the pollers parse them too
};

// A unary method and its handler.
template <class Request, class Response>
struct GrpcUnaryMethod : GrpcMethod {
  std::function<void(const CallContext&, const Request&, Reply<Response>)> serve;
  // If it is set, its error refuses the call.
  std::function<absl::Status(const grpc::ServerContext&)> check;
};

// One unary call on the completion queue. It deletes itself once the service has no more use for
// the request and the reply is sent or the client is gone. The reply may come on any thread.
template <class Request, class Response>
class GrpcUnaryCall final : public GrpcIncomingCall,
                            public IncomingRequest<Request, Response>,
                            public PendingWrites::Write {
 public:
  using Method = GrpcUnaryMethod<Request, Response>;

  // Waits for one more call of the method.
  static void Accept(const Method* method, const GrpcCallEnvironment& environment) {
    auto* call = new GrpcUnaryCall(method, environment);
    method->Accept(&call->server_context_, &call->stream_, environment.work, call, &call->encoded_);
  }

  void CutOff() override { CancelUnread(server_context_); }

 private:
  static constexpr size_t kLargeBytes = size_t{2} << 20;

  GrpcUnaryCall(const Method* method, const GrpcCallEnvironment& environment)
      : GrpcIncomingCall(method, environment.entry),
        IncomingRequest<Request, Response>(environment.entry, method->entry),
        method_(method),
        environment_(environment),
        stream_(&server_context_) {
    environment_.work->Begin();
  }

  void Abandon() override { End(); }
  void AcceptNext() override { Accept(method_, environment_); }
  void ReadRequest() override { stream_.Read(&encoded_, this); }
  void Refuse(const absl::Status& status) override {
    Respond(status);
    Release();
  }
  void OnWritten(bool /*ok*/) override {
    environment_.writes->End(this);
    Release();
  }

  void Respond(absl::StatusOr<Response>&& response) override {
    environment_.writes->Begin(this);
    if (response.ok()) {
      stream_.Finish(*response, grpc::Status::OK, this);
    } else {
      stream_.FinishWithError(ToGrpc(response.status()), this);
    }
  }

  // Frees the encoded request.
  [[nodiscard]] bool Parse() {
    return grpc::SerializationTraits<Request>::Deserialize(&encoded_, &this->request()).ok();
  }

  // A large request is parsed only if there is memory for it, and not by a poller.
  void Serve() override {
    const size_t bytes = encoded_.Length();
    const bool is_large = bytes >= kLargeBytes && environment_.parser != nullptr;
    if constexpr (requires(Request typed) { typed.header(); }) {
      static_assert(Request::kHeaderFieldNumber == 1);
      if (is_large) {
        PeekHeader(&encoded_, this->request().mutable_header());
      }
    }
    if (!is_large && !Parse()) {
      Refuse(UnreadableRequest());
      return;
    }
    const MonotonicTime arrived = environment_.clock->Now();
    if (absl::Status admitted = this->Admit(bytes); !admitted.ok() || !is_large) {
      Dispatch(arrived, std::move(admitted));
      return;
    }
    environment_.parser->Post(
        [this, arrived] { Dispatch(arrived, Parse() ? absl::OkStatus() : UnreadableRequest()); });
  }

  void Dispatch(MonotonicTime arrived, absl::Status refusal) {
    encoded_.Clear();
    if (refusal.ok() && method_->check != nullptr) {
      refusal = method_->check(server_context_);
    }
    if (refusal.ok() && method_->entry.kind == RequestKind::kRead) {  // most are answered at once
      environment_.corks->BeforeAnswer(caller_->address());
    }
    const std::shared_ptr<GrpcUnaryCall> held(this, [](GrpcUnaryCall* call) { call->Release(); });
    this->Enter({.caller = caller_,
                 .deadline = ExplicitDeadline(server_context_, HeaderOf(this->request()),
                                              environment_.clock->Now()),
                 .time = arrived,
                 .refusal = std::move(refusal)},
                method_->serve);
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
  grpc::ServerAsyncReader<Response, grpc::ByteBuffer> stream_;
  // One reference is for the service's use of the request, and one for sending the reply.
  std::atomic<int> holders_{2};
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_CALL_H_
