// Multiplexes single operations to one node over a kv.v1.KeyValue.Pipeline stream.
#ifndef CLIENT_SRC_TRANSPORT_GRPC_PIPELINE_H_
#define CLIENT_SRC_TRANSPORT_GRPC_PIPELINE_H_

#include <grpcpp/alarm.h>
#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "client/src/transport/grpc_event.h"
#include "client/src/transport/token_file.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "kv/v1/key_value.grpc.pb.h"

namespace quorate::client {

// One message carries the operations that were queued while the previous one was being written, or
// during one Burst (for example, by the handlers of one response message). Very many are split.
//
// IsOpen starts a stream if the channel is connected, but the stream is used only after the node's
// first message. If a node is unreachable or refuses the stream, no operation is lost: the stream
// never opens, and operations use unary calls.
//
// Thread-safe. Events run on the completion queue's threads, and pending ones keep it alive.
class GrpcPipeline final : public std::enable_shared_from_this<GrpcPipeline> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<kv::v1::PipelineAnswer>)>;

  // Create it with std::make_shared. The pointers must outlive its events; `token` may be null.
  GrpcPipeline(const Clock* clock, grpc::CompletionQueue* queue,
               std::shared_ptr<grpc::Channel> channel, TokenFile* token = nullptr,
               std::string region = "");
  ~GrpcPipeline();
  GrpcPipeline(const GrpcPipeline&) = delete;
  GrpcPipeline& operator=(const GrpcPipeline&) = delete;

  // Returns whether the stream accepts operations. If not, it may start opening one.
  [[nodiscard]] bool IsOpen() ABSL_LOCKS_EXCLUDED(mutex_);
  // Assigns the operation's id and sends it. `done` runs once, with a transport error (see
  // Transport) or with the response, whose own status the caller must check.
  void Send(kv::v1::PipelineOperation operation, MonotonicTime deadline, Done done)
      ABSL_LOCKS_EXCLUDED(mutex_);

  // Closes the stream once its operations are answered, and opens no new one.
  void Retire() ABSL_LOCKS_EXCLUDED(mutex_);
  // Aborts the stream, and opens no new one.
  void Cancel() ABSL_LOCKS_EXCLUDED(mutex_);
  // After Cancel: no event is under way, and the completion queue may be shut down.
  [[nodiscard]] bool IsIdle() ABSL_LOCKS_EXCLUDED(mutex_);
  void AwaitIdle() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  enum class State : uint8_t { kNone, kOpening, kOpen, kEnding };
  using Handler = void (GrpcPipeline::*)(bool ok);
  struct Event final : GrpcEvent {
    Event(GrpcPipeline* owner, Handler handler) : pipeline(owner), on(handler) {}
    void Happened(bool ok) override { pipeline->OnEvent(on, ok); }
    [[nodiscard]] bool IsOfPipeline() const override { return true; }
    GrpcPipeline* const pipeline;
    const Handler on;
  };
  struct Open {
    Done done;
    MonotonicTime deadline;
    bool written = false;  // the node may have received it
  };
  struct Stream {
    grpc::ClientContext context;
    TokenFile::Header token;  // authenticates all its operations
    std::unique_ptr<
        grpc::ClientAsyncReaderWriter<kv::v1::PipelineRequest, kv::v1::PipelineResponse>>
        calls;
    kv::v1::PipelineRequest outgoing;
    kv::v1::PipelineResponse incoming;
    grpc::Status status;
  };

  void OnEvent(Handler handler, bool ok) ABSL_LOCKS_EXCLUDED(mutex_);
  void OnStarted(bool ok);
  void OnRead(bool ok);
  void OnWritten(bool ok);
  void OnWritesDone(bool ok);
  void OnFinished(bool ok);
  void OnAlarm(bool ok);

  // Counts a pending event. Call it before starting a gRPC operation.
  void Expect() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OpenStream(TokenFile::Header token) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WriteGathered() ABSL_LOCKS_EXCLUDED(mutex_);
  void FinishIfDone() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetAlarm() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<Open> TakeOpen(uint64_t id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock* const clock_;
  grpc::CompletionQueue* const queue_;
  const std::shared_ptr<grpc::Channel> channel_;
  TokenFile* const token_;
  const std::string region_;  // the client's; may be empty
  const std::unique_ptr<kv::v1::KeyValue::Stub> stub_;
  Event started_{this, &GrpcPipeline::OnStarted};
  Event read_{this, &GrpcPipeline::OnRead};
  Event written_{this, &GrpcPipeline::OnWritten};
  Event writes_done_{this, &GrpcPipeline::OnWritesDone};
  Event finished_{this, &GrpcPipeline::OnFinished};
  Event alarm_event_{this, &GrpcPipeline::OnAlarm};

  Mutex mutex_;
  CondVar idle_;
  size_t events_ ABSL_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<GrpcPipeline> self_ ABSL_GUARDED_BY(mutex_);  // set while events are pending
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  bool retired_ ABSL_GUARDED_BY(mutex_) = false;

  State state_ ABSL_GUARDED_BY(mutex_) = State::kNone;
  MonotonicTime open_again_ ABSL_GUARDED_BY(mutex_){};  // the earliest time to reopen
  // Set while a stream exists. Each of its members is used by only one event.
  std::unique_ptr<Stream> stream_;
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool write_planned_ ABSL_GUARDED_BY(mutex_) = false;  // at the end of a burst
  bool writes_done_sent_ ABSL_GUARDED_BY(mutex_) = false;

  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<kv::v1::PipelineOperation> waiting_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<uint64_t, Open> open_ ABSL_GUARDED_BY(mutex_);
  absl::btree_set<std::pair<MonotonicTime, uint64_t>> deadlines_ ABSL_GUARDED_BY(mutex_);
  grpc::Alarm alarm_ ABSL_GUARDED_BY(mutex_);
  std::optional<MonotonicTime> alarm_at_ ABSL_GUARDED_BY(mutex_);  // none: not set
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_PIPELINE_H_
