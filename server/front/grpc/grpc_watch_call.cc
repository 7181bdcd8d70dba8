#include "server/front/grpc/grpc_watch_call.h"

#include "kv/v1/key_value.grpc.pb.h"

namespace quorate {

void GrpcWatchCall::Over::Proceed(bool /*ok*/) {
  call->watch_.End(absl::CancelledError("the client is gone"));
  call->Release();
}

void GrpcWatchCall::Accept(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment) {
  auto* call = new GrpcWatchCall(method, environment);
  method->Accept(&call->server_context_, &call->stream_, environment.work, call);
}

GrpcWatchCall::GrpcWatchCall(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment)
    : GrpcIncomingCall(method, environment.entry),
      method_(method),
      environment_(environment),
      stream_(&server_context_),
      watch_(method->watches) {
  // gRPC requires this before the call is requested.
  server_context_.AsyncNotifyWhenDone(&over_);
  environment_.work->Begin();
}

void GrpcWatchCall::Serve() {
  watch_.Begin(&request_, caller_);
  AskForMessage();
}

void GrpcWatchCall::OnWritten(bool ok) {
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
  // Write last: once the stream has finished, another thread may delete the call.
  if (message.ok()) {
    stream_.Write(*message, this);
  } else {
    stream_.Finish(ToGrpc(message.status()), this);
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
