#include "server/service/front/grpc_incoming_call.h"

#include <utility>

#include "internal/v1/caller.pb.h"
#include "server/service/front/grpc_call_context.h"

namespace quorate {

GrpcStreamedService::GrpcStreamedService(const google::protobuf::ServiceDescriptor* descriptor,
                                         const std::string& unserved)
    : descriptor_(descriptor) {
  for (int i = 0; i < descriptor->method_count(); ++i) {
    if (descriptor->method(i)->name() == unserved) {
      AddMethod(nullptr);
      continue;
    }
    paths_.push_back("/" + descriptor->full_name() + "/" + descriptor->method(i)->name());
    AddMethod(new grpc::internal::RpcServiceMethod(
        paths_.back().c_str(), grpc::internal::RpcMethod::BIDI_STREAMING, nullptr));
    MarkMethodAsync(i);
  }
}

absl::Status GrpcMethod::Authenticate(const std::shared_ptr<const internal::v1::Caller>& caller,
                                      const Clock& clock) const {
  absl::Status status = authenticator == nullptr
                            ? absl::OkStatus()
                            : authenticator->Authenticate(caller, descriptor->name());
  if (!status.ok()) {
    RequestObservation observation;
    observation.Begin(metrics, nullptr, clock.Now());
    observation.End(status, clock, [&] { return RequestDescription{.peer = caller->address()}; });
  }
  return status;
}

void GrpcIncomingCall::Proceed(bool ok) {
  if (phase_ == Phase::kAnswering) {
    OnWritten(ok);
    return;
  }
  if (std::exchange(phase_, Phase::kAnswering) == Phase::kReading) {
    ok ? Serve() : Refuse(absl::InternalError("the request is missing or cannot be parsed"));
    return;
  }
  if (!ok) {
    Abandon();
    return;
  }
  AcceptNext();
  caller_ = CallerOf(server_context_);
  if (const absl::Status status = called_->Authenticate(caller_, *clock_); !status.ok()) {
    Refuse(status);
    return;
  }
  phase_ = Phase::kReading;
  ReadRequest();
}

}  // namespace quorate
