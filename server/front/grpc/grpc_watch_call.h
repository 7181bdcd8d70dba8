#ifndef SERVER_FRONT_GRPC_GRPC_WATCH_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_WATCH_CALL_H_

#include <grpcpp/support/async_stream.h>

#include <atomic>

#include "server/entry/open_watch.h"
#include "server/front/grpc/grpc_call.h"

namespace quorate {

// See GrpcUnaryMethod.
struct GrpcWatchMethod : GrpcMethod {
  OpenWatches* watches = nullptr;
};

// Streams a KeyValue.Watch, which only ends with an error. It requests a message once the previous
// one is sent. A disconnect ends the watch at once, and a client that stops reading is cancelled
// (PendingWrites).
//
// It deletes itself on a loop thread once its last write has completed and gRPC reports that the
// call is done. Messages may come on any thread.
class GrpcWatchCall final : public GrpcIncomingCall, public PendingWrites::Write {
 public:
  static void Accept(const GrpcWatchMethod* method, const GrpcCallEnvironment& environment);

  void CutOff() override { CancelUnread(server_context_); }

 private:
  // Completes when an accepted call ends. Another thread may see it before the accept event.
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
  bool finished_ = false;  // Finish was called
  // One reference is for the writes, and one for `over_`.
  std::atomic<int> holders_{2};
  // This is destroyed first, because its destructor waits for any thread still inside it.
  OpenWatch watch_;
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_WATCH_CALL_H_
