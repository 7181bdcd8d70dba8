#include "server/front/grpc/grpc_pipeline_call.h"

#include <utility>

#include "common/burst.h"
#include "common/lent_thread.h"
#include "fmt/format.h"
#include "proto/key_value_methods.h"
#include "proto/result_status.h"
#include "server/service/known_fields.h"

namespace quorate {
namespace {

constexpr size_t kStreamsMax = 16384;
// A response message ends with the first answer that exceeds this size.
constexpr size_t kMessageBytes = size_t{1} << 20;

}  // namespace

// ---- The streams of a server.

void GrpcPipelines::Start(Methods methods, const GrpcCallEnvironment& environment) {
  methods_ = std::move(methods);
  GrpcPipelineCall::Accept(this, environment);
}

void GrpcPipelines::Drain() {
  MutexLock lock(&mutex_);
  draining_ = true;
  // No call is destroyed meanwhile, because Remove needs the lock.
  for (GrpcPipelineCall* call : calls_) {
    call->AskToClose();
  }
}

void GrpcPipelines::CloseUnused(MonotonicTime since) {
  MutexLock lock(&mutex_);
  for (GrpcPipelineCall* call : calls_) {
    if (call->last_used() < since) {
      call->AskToClose();
    }
  }
}

bool GrpcPipelines::Add(GrpcPipelineCall* call) {
  MutexLock lock(&mutex_);
  if (draining_ || calls_.size() >= kStreamsMax) {
    return false;
  }
  calls_.insert(call);
  return true;
}

void GrpcPipelines::Remove(GrpcPipelineCall* call) {
  MutexLock lock(&mutex_);
  calls_.erase(call);
}

// ---- One operation, from its arrival to its answer.

template <class Request, class Response>
class GrpcPipelineCall::Operation final : public IncomingRequest<Request> {
 public:
  Operation(std::shared_ptr<GrpcPipelineCall> call, const EntryMethod& method, uint64_t id,
            Request&& request)
      : IncomingRequest<Request>(call->environment_.entry, method, std::move(request)),
        call_(std::move(call)),
        id_(id) {}

 private:
  void Respond(absl::StatusOr<Response>&& response) override {
    kv::v1::PipelineAnswer message;
    message.set_id(id_);
    if (response.ok()) {
      *FieldFor<Request>(&message) = *std::move(response);
    } else {
      PutStatus(response.status(), &message);
    }
    call_->Take({.message = std::move(message), .ticket = std::move(this->ticket())});
  }

  const std::shared_ptr<GrpcPipelineCall> call_;
  const uint64_t id_;
};

// ---- The stream.

GrpcPipelineCall::GrpcPipelineCall(GrpcPipelines* pipelines, const GrpcCallEnvironment& environment)
    : pipelines_(pipelines), environment_(environment), stream_(&server_context_) {
  environment_.work->Begin();
}

void GrpcPipelineCall::Accept(GrpcPipelines* pipelines, const GrpcCallEnvironment& environment) {
  std::shared_ptr<GrpcPipelineCall> call(new GrpcPipelineCall(pipelines, environment),
                                         [](GrpcPipelineCall* gone) {
                                           GrpcWork* const work = gone->environment_.work;
                                           // Leave the set first, since its iterations still use
                                           // the call. End the work last, since the server may then
                                           // be destroyed.
                                           gone->pipelines_->Remove(gone);
                                           delete gone;
                                           work->End();
                                         });
  {
    MutexLock lock(&call->mutex_);
    call->self_ = call;
  }
  pipelines->methods_.accept(&call->server_context_, &call->stream_, &call->accepted_);
}

void GrpcPipelineCall::OnAccepted(bool ok) {
  if (!ok) {  // the server is shutting down: no stream came
    OnFinished(ok);
    return;
  }
  Accept(pipelines_, environment_);
  caller_ = CallerOf(server_context_, pipelines_->methods_.pipeline.port);
  if (const absl::Status status =
          pipelines_->methods_.pipeline.Authenticate(caller_, environment_.entry);
      !status.ok()) {
    End(status);
    return;
  }
  last_used_.store(environment_.clock->Now());
  {
    MutexLock lock(&mutex_);
    writing_ = true;  // before Add: whoever ends all pipelines then would write as well
  }
  if (!pipelines_->Add(this)) {
    {
      MutexLock lock(&mutex_);
      writing_ = false;
    }
    End(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                  "the node accepts no more pipelines"));
    return;
  }
  // An empty message tells the client that it may send.
  environment_.writes->Begin(this);
  stream_.Write(message_, &written_);
  ReadNext();
}

void GrpcPipelineCall::ReadNext() {
  {
    MutexLock lock(&mutex_);
    if (reading_ || ended_ || open_ >= kOpenMax) {
      return;
    }
    reading_ = true;
  }
  frame_ = std::make_unique<kv::v1::PipelineRequest>();
  stream_.Read(frame_.get(), &read_);
}

void GrpcPipelineCall::OnRead(bool ok) {
  const std::unique_ptr<kv::v1::PipelineRequest> frame = std::move(frame_);
  const int count = frame->operations_size();
  const absl::Status valid =
      count <= kOperationsPerMessageMax
          ? CheckOwnFieldsKnown(*frame, "")
          : InvalidField("operations", fmt::format("must be at most {} in a message, not {}",
                                                   kOperationsPerMessageMax, count));
  {
    MutexLock lock(&mutex_);
    reading_ = false;
    if (ok && valid.ok()) {
      // Count them all at once, or the stream could end between two while none is open.
      open_ += static_cast<size_t>(count);
    }
  }
  if (!ok || !valid.ok()) {
    // If !ok, the client has half-closed or is gone.
    End(ok ? valid : absl::OkStatus());
    ReleaseIfFinished();  // it may have ended while this was read
    return;
  }
  last_used_.store(environment_.clock->Now());
  {
    // What is answered at once leaves in one message.
    const Burst burst;
    for (auto& operation : *frame->mutable_operations()) {
      Serve(operation);
    }
  }
  // Read after the turns that this message caused, since starting a read sends a packet.
  LentThread::Afterwards([self = shared_from_this()] {
    self->ReadNext();
    self->ReleaseIfFinished();  // as above
  });
}

void GrpcPipelineCall::End(const absl::Status& status) {
  {
    MutexLock lock(&mutex_);
    if (!std::exchange(ended_, true)) {
      end_ = status;
    }
  }
  FinishIfDone();
}

void GrpcPipelineCall::Serve(kv::v1::PipelineOperation& operation) {
  using Kind = kv::v1::PipelineOperation::RequestCase;
  const GrpcPipelines::Methods& methods = pipelines_->methods_;
  const absl::Status known = CheckOwnFieldsKnown(operation, "operations.");
  switch (known.ok() ? operation.request_case() : Kind::REQUEST_NOT_SET) {
    case Kind::kGet:
      Serve(*methods.get, operation.id(), *operation.mutable_get());
      return;
    case Kind::kPut:
      Serve(*methods.put, operation.id(), *operation.mutable_put());
      return;
    case Kind::kDelete:
      Serve(*methods.remove, operation.id(), *operation.mutable_delete_());
      return;
    case Kind::kIncrement:
      Serve(*methods.increment, operation.id(), *operation.mutable_increment());
      return;
    case Kind::kTouch:
      Serve(*methods.touch, operation.id(), *operation.mutable_touch());
      return;
    case Kind::REQUEST_NOT_SET:
      break;
  }
  Answer answer;
  answer.message.set_id(operation.id());
  PutStatus(known.ok() ? InvalidField("operations.request", "is missing") : known, &answer.message);
  Take(std::move(answer));
}

template <class Request, class Response>
void GrpcPipelineCall::Serve(const GrpcUnaryMethod<Request, Response>& method, uint64_t id,
                             Request& request) {
  const MonotonicTime now = environment_.clock->Now();
  const auto deadline = ExplicitDeadline(server_context_, &request.header(), now);
  std::make_shared<Operation<Request, Response>>(shared_from_this(), method.entry, id,
                                                 std::move(request))
      ->Enter({.caller = caller_, .deadline = deadline, .time = now}, method.serve);
}

void GrpcPipelineCall::Take(Answer answer) {
  {
    MutexLock lock(&mutex_);
    // Nobody gets the answer, but the stream ends only when no operation is open.
    if (broken_) {
      --open_;
    } else {
      answers_.push_back(std::move(answer));
      // The current write's completion, or the scheduled write, will send it.
      if (writing_ || std::exchange(write_planned_, true)) {
        return;
      }
    }
  }
  Burst::AtEnd([self = shared_from_this()] { self->WriteGathered(); });
}

void GrpcPipelineCall::WriteGathered() {
  if (!TakeGathered()) {
    FinishIfDone();
    return;
  }
  environment_.writes->Begin(this);
  stream_.Write(message_, &written_);
}

bool GrpcPipelineCall::TakeGathered() {
  MutexLock lock(&mutex_);
  write_planned_ = false;
  const bool ask = closing_ && !asked_;
  if (writing_ || finishing_ || broken_ || (answers_.empty() && !ask)) {
    return false;
  }
  writing_ = true;
  asked_ |= ask;
  message_.set_closing(ask);
  size_t bytes = 0;
  while (!answers_.empty() && bytes < kMessageBytes) {
    Answer& next = answers_.front();
    bytes += next.message.get().value().size();
    for (const std::string& sibling : next.message.get().siblings()) {
      bytes += sibling.size();
    }
    *message_.add_answers() = std::move(next.message);
    tickets_.push_back(std::move(next.ticket));
    answers_.pop_front();
  }
  return true;
}

void GrpcPipelineCall::OnWritten(bool ok) {
  environment_.writes->End(this);
  const auto written = static_cast<size_t>(message_.answers_size());
  message_.Clear();
  tickets_.clear();
  {
    MutexLock lock(&mutex_);
    writing_ = false;
    open_ -= written;
    if (!ok) {
      broken_ = ended_ = true;
      open_ -= answers_.size();
      answers_.clear();
    }
  }
  // Too many open operations may have ended the reading: now there are fewer.
  WriteGathered();
  ReadNext();
}

void GrpcPipelineCall::AskToClose() {
  {
    MutexLock lock(&mutex_);
    closing_ = true;
  }
  WriteGathered();
}

void GrpcPipelineCall::FinishIfDone() {
  grpc::Status status;
  {
    MutexLock lock(&mutex_);
    // gRPC takes the end only when no write is under way; a read may be.
    if (!ended_ || open_ != 0 || writing_ || finishing_ || over_) {
      return;
    }
    finishing_ = true;
    status = ToGrpc(end_);
  }
  stream_.Finish(status, &finished_);
}

void GrpcPipelineCall::OnFinished(bool /*ok*/) {
  {
    MutexLock lock(&mutex_);
    over_ = true;
  }
  ReleaseIfFinished();
}

void GrpcPipelineCall::ReleaseIfFinished() {
  MutexLock lock(&mutex_);
  if (over_ && !reading_) {
    self_.reset();  // the event's handler holds it still
  }
}

}  // namespace quorate
