// KeyValue.Watch: a server stream that ends with an error only.
#ifndef SERVER_SERVICE_FRONT_GRPC_WATCH_CALL_H_
#define SERVER_SERVICE_FRONT_GRPC_WATCH_CALL_H_

#include <grpcpp/support/async_stream.h>

#include <atomic>

#include "server/service/front/grpc_call.h"
#include "server/service/front/open_watch.h"

namespace quorate {

// See GrpcUnaryMethod.
struct GrpcWatchMethod : GrpcMethod {
  OpenWatches* watches = nullptr;
};

// Asks for a message, writes it, and asks for the next one only when the network has taken it. A
// client that goes away ends the watch at once; one that does not take a message for too long is
// cut off (PendingWrites).
//
// Owns itself, and is deleted on the loop's threads when its last write has ended and gRPC has said
// that the call is over. Messages come on any thread.
class GrpcWatchCall final : public GrpcIncomingCall, public PendingWrites::Write {
 public:
  static void Accept(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment);

  void CutOff() override { BreakOffUnread(server_context_); }

 private:
  // Of a call that came, however it ended; on another thread perhaps before the call itself.
  struct Over final : GrpcTag {
    explicit Over(GrpcWatchCall* owner) : call(owner) {}
    void Proceed(bool ok) override;
    GrpcWatchCall* const call;
  };

  GrpcWatchCall(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment);

  void Abandon() override { End(); }
  void AcceptNext() override { Accept(method_, environment_); }
  void ReadRequest() override { stream_.Read(&request_, this); }
  void Serve() override;
  void Refuse(const absl::Status& status) override { Send(status); }
  void OnWritten(bool ok) override;

  void AskForMessage();
  void Send(const absl::StatusOr<kv::v1::WatchResponse>& message);
  void Release();
  void End();

  const GrpcWatchMethod* const method_;
  const GrpcCallEnvironment environment_;
  kv::v1::WatchRequest request_;
  grpc::ServerAsyncReaderWriter<kv::v1::WatchResponse, kv::v1::WatchRequest> stream_;
  Over over_{this};
  bool finished_ = false;  // the stream's end has been given to gRPC
  // The writes, and `over_`.
  std::atomic<int> holders_{2};
  // Destroyed first: that waits for a thread that is still within it.
  OpenWatch watch_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_GRPC_WATCH_CALL_H_
