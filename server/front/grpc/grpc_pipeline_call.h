#ifndef SERVER_FRONT_GRPC_GRPC_PIPELINE_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_PIPELINE_CALL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "kv/v1/key_value.grpc.pb.h"
#include "server/front/grpc/grpc_call.h"

namespace quorate {

class GrpcPipelineCall;

// Accepts and tracks a server's KeyValue.Pipeline streams. It outlives them and is thread-safe.
class GrpcPipelines {
 public:
  using Stream = grpc::ServerAsyncReaderWriter<kv::v1::PipelineResponse, kv::v1::PipelineRequest>;

  // Pipelined operations use the handlers of the unary methods.
  struct Methods {
    std::function<void(grpc::ServerContext*, Stream*, GrpcTag*)> accept{};
    GrpcMethod pipeline{};
    const GrpcUnaryMethod<kv::v1::GetRequest, kv::v1::GetResponse>* get = nullptr;
    const GrpcUnaryMethod<kv::v1::PutRequest, kv::v1::PutResponse>* put = nullptr;
    const GrpcUnaryMethod<kv::v1::DeleteRequest, kv::v1::DeleteResponse>* remove = nullptr;
    const GrpcUnaryMethod<kv::v1::IncrementRequest, kv::v1::IncrementResponse>* increment = nullptr;
    const GrpcUnaryMethod<kv::v1::TouchRequest, kv::v1::TouchResponse>* touch = nullptr;
  };

  // Starts accepting streams.
  void Start(Methods methods, const GrpcCallEnvironment& environment);
  // Asks clients to close their streams and rejects new ones, before the server stops.
  void Drain();
  // Asks clients to close the streams that have been idle since `since`.
  void CloseUnused(MonotonicTime since);

 private:
  friend class GrpcPipelineCall;

  // Returns false if no more streams are accepted.
  bool Add(GrpcPipelineCall* call);
  void Remove(GrpcPipelineCall* call);

  Methods methods_;
  Mutex mutex_;
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
  std::set<GrpcPipelineCall*> calls_ ABSL_GUARDED_BY(mutex_);
};

// One client's stream of concurrent operations. It dispatches them as they arrive, and batches the
// responses that accumulate during a write. It cancels a client that does not read (PendingWrites),
// and stops reading from one with too many open operations. Each operation moves its request out of
// the incoming message, so that a slow one does not pin the whole message.
//
// Pending gRPC events and open operations keep it alive. Responses may come on any thread.
class GrpcPipelineCall final : public std::enable_shared_from_this<GrpcPipelineCall>,
                               public PendingWrites::Write {
 public:
  static constexpr int kOperationsPerMessageMax = 1024;
  static constexpr size_t kOpenMax = 4096;

  static void Accept(GrpcPipelines* pipelines, const GrpcCallEnvironment& environment);

  // Asks the client to end the stream.
  void AskToClose() ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] MonotonicTime last_used() const { return last_used_.load(); }
  void CutOff() override { CancelUnread(server_context_); }

 private:
  struct Event final : GrpcTag {
    using Handler = void (GrpcPipelineCall::*)(bool ok);
    Event(GrpcPipelineCall* owner, Handler handler) : call(owner), on(handler) {}
    // Holds a reference, because an event on another thread may drop the last one.
    void Proceed(bool ok) override {
      const std::shared_ptr<GrpcPipelineCall> held = call->shared_from_this();
      (call->*on)(ok);
    }
    GrpcPipelineCall* const call;
    const Handler on;
  };
  // A response that waits to be sent, with its admission ticket.
  struct Answer {
    kv::v1::PipelineAnswer message;
    std::optional<AdmissionTicket> ticket;
  };
  template <class Request, class Response>
  class Operation;

  GrpcPipelineCall(GrpcPipelines* pipelines, const GrpcCallEnvironment& environment);

  void OnAccepted(bool ok);
  void OnRead(bool ok);
  void OnWritten(bool ok);
  void OnFinished(bool ok);

  void ReadNext();
  void Serve(kv::v1::PipelineOperation& operation);
  template <class Request, class Response>
  void Serve(const GrpcUnaryMethod<Request, Response>& method, uint64_t id, Request& request);
  void Take(Answer answer) ABSL_LOCKS_EXCLUDED(mutex_);
  void WriteGathered() ABSL_LOCKS_EXCLUDED(mutex_);
  // Moves queued responses into message_. Returns false if nothing can be written now.
  bool TakeGathered() ABSL_LOCKS_EXCLUDED(mutex_);
  // Stops serving new operations. The stream ends with `status` once none is open.
  void End(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mutex_);
  void FinishIfDone() ABSL_LOCKS_EXCLUDED(mutex_);
  void ReleaseIfFinished() ABSL_LOCKS_EXCLUDED(mutex_);

  GrpcPipelines* const pipelines_;
  const GrpcCallEnvironment environment_;
  grpc::ServerContext server_context_;
  std::shared_ptr<const internal::v1::Caller> caller_;  // constant once the stream is accepted
  GrpcPipelines::Stream stream_;
  Event accepted_{this, &GrpcPipelineCall::OnAccepted};
  Event read_{this, &GrpcPipelineCall::OnRead};
  Event written_{this, &GrpcPipelineCall::OnWritten};
  Event finished_{this, &GrpcPipelineCall::OnFinished};
  std::atomic<MonotonicTime> last_used_{};
  std::unique_ptr<kv::v1::PipelineRequest> frame_;  // being read
  // The message being written, and the tickets of its responses.
  kv::v1::PipelineResponse message_;
  std::vector<std::optional<AdmissionTicket>> tickets_;

  Mutex mutex_;
  // Keeps the call alive while gRPC events are pending.
  std::shared_ptr<GrpcPipelineCall> self_ ABSL_GUARDED_BY(mutex_);
  std::deque<Answer> answers_ ABSL_GUARDED_BY(mutex_);
  // The number of operations whose response has not been sent.
  size_t open_ ABSL_GUARDED_BY(mutex_) = 0;
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool write_planned_ ABSL_GUARDED_BY(mutex_) = false;  // at the end of a burst
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;        // the client should close the stream
  bool asked_ ABSL_GUARDED_BY(mutex_) = false;          // the request to close was written
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;          // no more operations will be served
  absl::Status end_ ABSL_GUARDED_BY(mutex_);            // why
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;         // responses cannot be delivered
  bool finishing_ ABSL_GUARDED_BY(mutex_) = false;      // Finish was called
  bool over_ ABSL_GUARDED_BY(mutex_) = false;           // Finish has completed
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_PIPELINE_CALL_H_
