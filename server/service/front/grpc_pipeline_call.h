// kv.v1.KeyValue.Pipeline: one client's stream of operations, many in flight.
#ifndef SERVER_SERVICE_FRONT_GRPC_PIPELINE_CALL_H_
#define SERVER_SERVICE_FRONT_GRPC_PIPELINE_CALL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "kv/v1/key_value.grpc.pb.h"
#include "server/service/front/grpc_call.h"

namespace quorate {

class GrpcPipelineCall;

// How gRPC is asked for a stream, who serves its operations, and which streams are open. Outlives
// them. Any thread.
class GrpcPipelines {
 public:
  using Stream = grpc::ServerAsyncReaderWriter<kv::v1::PipelineResponse, kv::v1::PipelineRequest>;

  // The methods of the single calls serve the operations too.
  struct Methods {
    std::function<void(grpc::ServerContext*, Stream*, GrpcTag*)> accept{};
    GrpcMethod pipeline{};
    const GrpcUnaryMethod<kv::v1::GetRequest, kv::v1::GetResponse>* get = nullptr;
    const GrpcUnaryMethod<kv::v1::PutRequest, kv::v1::PutResponse>* put = nullptr;
    const GrpcUnaryMethod<kv::v1::DeleteRequest, kv::v1::DeleteResponse>* remove = nullptr;
    const GrpcUnaryMethod<kv::v1::IncrementRequest, kv::v1::IncrementResponse>* increment = nullptr;
    const GrpcUnaryMethod<kv::v1::TouchRequest, kv::v1::TouchResponse>* touch = nullptr;
  };

  // Waits for a stream, and when it has come for the next one.
  void Start(Methods methods, const GrpcCallEnvironment& environment);
  // The server is about to stop: clients are asked to end their streams, and no more are taken.
  void Drain();
  // The same for those that have carried nothing since then.
  void CloseUnused(MonotonicTime since);

 private:
  friend class GrpcPipelineCall;

  // False: too many are open.
  bool Add(GrpcPipelineCall* call);
  void Remove(GrpcPipelineCall* call);

  Methods methods_;
  Mutex mutex_;
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
  std::set<GrpcPipelineCall*> calls_ ABSL_GUARDED_BY(mutex_);
};

// Reads operations and hands them to the services as they come; writes in one message all answers
// that gathered while the one before was on its way. A client that does not take its answers is cut
// off (PendingWrites), and one with too many open operations is read no further. Each operation
// takes its request out of the message that it came in, so a slow one holds no more than that.
//
// Held by gRPC's events under way and by its open operations. Answers come on any thread.
class GrpcPipelineCall final : public std::enable_shared_from_this<GrpcPipelineCall>,
                               public PendingWrites::Write {
 public:
  static constexpr int kOperationsPerMessageMax = 1024;
  static constexpr size_t kOpenMax = 4096;

  static void Accept(GrpcPipelines* pipelines, const GrpcCallEnvironment& environment);

  // Asks the client to end the stream.
  void AskToClose() ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] MonotonicTime last_used() const { return last_used_.load(); }
  void CutOff() override { BreakOffUnread(server_context_); }

 private:
  struct Event final : GrpcTag {
    using Handler = void (GrpcPipelineCall::*)(bool ok);
    Event(GrpcPipelineCall* owner, Handler handler) : call(owner), on(handler) {}
    // Another thread's event may be the last one meanwhile.
    void Proceed(bool ok) override {
      const std::shared_ptr<GrpcPipelineCall> held = call->shared_from_this();
      (call->*on)(ok);
    }
    GrpcPipelineCall* const call;
    const Handler on;
  };
  // Waits for its way out, and with it what it holds of the admission.
  struct Answer {
    kv::v1::PipelineAnswer message;
    AdmissionTicket ticket;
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
  // Into message_. False: there is nothing to write, or it is not the time.
  bool TakeGathered() ABSL_LOCKS_EXCLUDED(mutex_);
  // Serves no further operation; the stream ends with this once none is open.
  void End(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mutex_);
  void FinishIfDone() ABSL_LOCKS_EXCLUDED(mutex_);
  void LetGoIfOver() ABSL_LOCKS_EXCLUDED(mutex_);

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
  // Being written, with what its answers hold.
  kv::v1::PipelineResponse message_;
  std::vector<AdmissionTicket> tickets_;

  Mutex mutex_;
  // While gRPC has events under way.
  std::shared_ptr<GrpcPipelineCall> self_ ABSL_GUARDED_BY(mutex_);
  std::deque<Answer> answers_ ABSL_GUARDED_BY(mutex_);
  // Operations whose answer the network has not taken.
  size_t open_ ABSL_GUARDED_BY(mutex_) = 0;
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool write_planned_ ABSL_GUARDED_BY(mutex_) = false;  // at the end of a burst
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;        // the client is to be asked, or was
  bool asked_ ABSL_GUARDED_BY(mutex_) = false;          // and that was written
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;          // no more operations will be served
  absl::Status end_ ABSL_GUARDED_BY(mutex_);            // why
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;         // answers reach nobody any more
  bool finishing_ ABSL_GUARDED_BY(mutex_) = false;      // the stream's end was given to gRPC
  bool over_ ABSL_GUARDED_BY(mutex_) = false;           // and taken
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_GRPC_PIPELINE_CALL_H_
