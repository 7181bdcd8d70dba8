// The start of a client's call: authenticating the caller, and reading the request.
#ifndef SERVER_FRONT_GRPC_GRPC_INCOMING_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_INCOMING_CALL_H_

#include <google/protobuf/descriptor.h>
#include <grpcpp/impl/service_type.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"
#include "server/runtime/grpc_completion_loop.h"

namespace quorate {

class GrpcPort;

// Registers the methods of a service. With `authenticates_first` all are streams, which is the same
// on the wire: gRPC buffers a whole unary request before it shows who has sent it. A stream costs
// one more queue event, so unary methods otherwise stay unary.
//
// Owned by the server, and outlives its calls.
class GrpcService final : public grpc::Service {
 public:
  // The method named `unserved` is left to GrpcUnknownMethods.
  GrpcService(const google::protobuf::ServiceDescriptor* descriptor, bool authenticates_first,
              const std::string& unserved = "");

  [[nodiscard]] const google::protobuf::ServiceDescriptor& descriptor() const {
    return *descriptor_;
  }
  // Returns whether gRPC reads the method's request before it announces a call.
  [[nodiscard]] bool IsUnary(const google::protobuf::MethodDescriptor& method) const {
    return !authenticates_first_ && !method.client_streaming() && !method.server_streaming();
  }
  using grpc::Service::RequestAsyncBidiStreaming;
  void RequestUnary(int index, grpc::ServerContext* context, grpc::ByteBuffer* request,
                    grpc::internal::ServerAsyncStreamingInterface* stream, GrpcWork* work,
                    GrpcTag* tag);

 private:
  const google::protobuf::ServiceDescriptor* const descriptor_;
  const bool authenticates_first_;
  std::deque<std::string> paths_;  // gRPC keeps pointers to them
};

// One method of such a service. It outlives its calls.
struct GrpcMethod {
  GrpcService* service = nullptr;
  const google::protobuf::MethodDescriptor* descriptor = nullptr;
  KeyValueService* authenticator = nullptr;  // null: anybody may call it
  const GrpcPort* port = nullptr;            // null: every account may
  EntryMethod entry{};

  [[nodiscard]] bool IsUnary() const { return service->IsUnary(*descriptor); }
  // `tag` completes when the headers of the next call have arrived, and if IsUnary its `request`.
  template <class Stream>
  void Accept(grpc::ServerContext* context, Stream* stream, GrpcWork* work, GrpcTag* tag,
              grpc::ByteBuffer* request = nullptr) const {
    if (IsUnary()) {
      service->RequestUnary(descriptor->index(), context, request, stream, work, tag);
      return;
    }
    service->RequestAsyncBidiStreaming(descriptor->index(), context, stream, work->queue(),
                                       work->queue(), tag);
  }
  // A rejected caller counts as a request in the metrics.
  [[nodiscard]] absl::Status Authenticate(const std::shared_ptr<const internal::v1::Caller>& caller,
                                          const RequestEntry* request_entry) const;
};

// Reads only the header of an encoded request, if that comes first, as all usual encoders have it.
void PeekHeader(grpc::ByteBuffer* request, kv::v1::RequestHeader* header);
[[nodiscard]] absl::Status UnreadableRequest();

// The base of calls with one request. It is the tag of their operations, one at a time, and runs on
// the loop's threads.
class GrpcIncomingCall : public GrpcTag {
 public:
  void Proceed(bool ok) final;

 protected:
  GrpcIncomingCall(const GrpcMethod* method, const RequestEntry* entry)
      : called_(method), request_entry_(entry) {}
  ~GrpcIncomingCall() = default;

  // The server is shutting down, and no call came.
  virtual void Abandon() = 0;
  virtual void AcceptNext() = 0;
  virtual void ReadRequest() = 0;
  // Either of these two follows AcceptNext, and writes the answer.
  virtual void Serve() = 0;
  virtual void Refuse(const absl::Status& status) = 0;
  virtual void OnWritten(bool ok) = 0;

  grpc::ServerContext server_context_;
  std::shared_ptr<const internal::v1::Caller> caller_;

 private:
  enum class Phase : uint8_t { kAccepting, kReading, kAnswering };

  const GrpcMethod* const called_;
  const RequestEntry* const request_entry_;
  Phase phase_ = Phase::kAccepting;
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_INCOMING_CALL_H_
