#include "server/front/grpc/grpc_incoming_call.h"

#include <grpcpp/impl/codegen/proto_utils.h>

#include <utility>

#include "internal/v1/caller.pb.h"
#include "server/front/grpc/grpc_call_context.h"

namespace quorate {

GrpcService::GrpcService(const google::protobuf::ServiceDescriptor* descriptor,
                         bool authenticates_first, const std::string& unserved)
    : descriptor_(descriptor), authenticates_first_(authenticates_first) {
  using grpc::internal::RpcMethod;
  for (int i = 0; i < descriptor->method_count(); ++i) {
    if (descriptor->method(i)->name() == unserved) {
      AddMethod(nullptr);
      continue;
    }
    paths_.push_back("/" + descriptor->full_name() + "/" + descriptor->method(i)->name());
    const auto type =
        IsUnary(*descriptor->method(i)) ? RpcMethod::NORMAL_RPC : RpcMethod::BIDI_STREAMING;
    AddMethod(new grpc::internal::RpcServiceMethod(paths_.back().c_str(), type, nullptr));
    MarkMethodAsync(i);
  }
}

void GrpcService::RequestUnary(int index, grpc::ServerContext* context, grpc::ByteBuffer* request,
                               grpc::internal::ServerAsyncStreamingInterface* stream,
                               GrpcWork* work, GrpcTag* tag) {
  RequestAsyncUnary(index, context, request, stream, work->queue(), work->queue(), tag);
}

absl::Status GrpcMethod::Authenticate(const std::shared_ptr<const internal::v1::Caller>& caller,
                                      const RequestEntry* request_entry) const {
  absl::Status status = authenticator == nullptr
                            ? absl::OkStatus()
                            : authenticator->Authenticate(caller, descriptor->name());
  if (!status.ok()) {
    request_entry->CountRefusal(entry.metrics, caller->address(), status);
  }
  return status;
}

void PeekHeader(grpc::ByteBuffer* request, kv::v1::RequestHeader* header) {
  constexpr uint32_t kHeaderTag = 1 << 3 | 2;  // field 1, length-delimited
  constexpr int kPeekedBytesMax = 64 << 10;
  grpc::ProtoBufferReader reader(request);
  google::protobuf::io::CodedInputStream input(&reader);
  std::string bytes;
  if (int size = 0; input.ReadTag() == kHeaderTag && input.ReadVarintSizeAsInt(&size) &&
                    size <= kPeekedBytesMax && input.ReadString(&bytes, size) &&
                    !header->ParseFromString(bytes)) {
    header->Clear();
  }
}

absl::Status UnreadableRequest() {
  return absl::InternalError("the request is missing or cannot be parsed");
}

void GrpcIncomingCall::Proceed(bool ok) {
  if (phase_ == Phase::kAnswering) {
    OnWritten(ok);
    return;
  }
  if (std::exchange(phase_, Phase::kAnswering) == Phase::kReading) {
    ok ? Serve() : Refuse(UnreadableRequest());
    return;
  }
  if (!ok) {
    Abandon();
    return;
  }
  AcceptNext();
  caller_ = CallerOf(server_context_, called_->port);
  if (const absl::Status status = called_->Authenticate(caller_, request_entry_); !status.ok()) {
    Refuse(status);
    return;
  }
  if (called_->IsUnary()) {
    Serve();
    return;
  }
  phase_ = Phase::kReading;
  ReadRequest();
}

}  // namespace quorate
