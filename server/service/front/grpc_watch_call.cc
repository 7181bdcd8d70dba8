#include "server/service/front/grpc_watch_call.h"

#include "kv/v1/key_value.grpc.pb.h"

namespace quorate {

void GrpcWatchCall::Over::Proceed(bool /*ok*/) {
  call->watch_.End(absl::CancelledError("the client is gone"));
  call->Release();
}

void GrpcWatchCall::Accept(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment) {
  auto* call = new GrpcWatchCall(method, environment);
  method->accept(&call->server_context_, &call->request_, &call->writer_, call);
}

GrpcWatchCall::GrpcWatchCall(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment)
    : method_(method),
      environment_(environment),
      writer_(&server_context_),
      watch_(method->watches) {
  // gRPC takes it only before the call is asked for.
  server_context_.AsyncNotifyWhenDone(&over_);
  environment_.work->Begin();
}

void GrpcWatchCall::Proceed(bool ok) {
  if (!accepted_) {
    if (!ok) {  // the server is shutting down: no call came, and none will be over
      End();
      return;
    }
    accepted_ = true;
    Accept(method_, environment_);
    watch_.Begin(&request_, CallerOf(server_context_));
    AskForMessage();
    return;
  }
  environment_.writes->End(this);
  if (finished_) {
    Release();
    return;
  }
  if (!ok) {
    watch_.End(absl::CancelledError("the client is gone"));
  }
  AskForMessage();
}

void GrpcWatchCall::AskForMessage() {
  watch_.Next([this](const absl::StatusOr<kv::v1::WatchResponse>& message) { Send(message); });
}

void GrpcWatchCall::Send(const absl::StatusOr<kv::v1::WatchResponse>& message) {
  finished_ = !message.ok();
  environment_.writes->Begin(this);
  // The writer comes last: when the stream's end has left, another thread may delete the call.
  if (message.ok()) {
    writer_.Write(*message, this);
  } else {
    writer_.Finish(ToGrpc(message.status()), this);
  }
}

void GrpcWatchCall::Release() {
  if (holders_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
    End();
  }
}

void GrpcWatchCall::End() {
  // In this order: when all work has ended the server goes, and the list of watches with it.
  GrpcWork* const work = environment_.work;
  delete this;
  work->End();
}

}  // namespace quorate
