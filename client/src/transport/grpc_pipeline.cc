#include "client/src/transport/grpc_pipeline.h"

#include <algorithm>
#include <chrono>

#include "client/src/transport/grpc_error.h"
#include "common/burst.h"
#include "proto/error_detail.h"
#include "proto/regions.h"

namespace quorate::client {
namespace {

// The API's limit for one message.
constexpr size_t kOperationsMax = 1024;
constexpr size_t kMessageBytes = size_t{1} << 20;
constexpr Duration kOpenAgain = std::chrono::milliseconds(100);
constexpr Duration kAlarmSlack = std::chrono::milliseconds(1);

size_t ValueBytesIn(const kv::v1::PipelineOperation& operation) {
  return operation.put().value().size() + operation.put().condition().if_value().size() +
         operation.delete_().condition().if_value().size() +
         operation.touch().condition().if_value().size();
}

// If one message carried all open operations, the client and the node would take turns to idle. A
// message of writes costs a round of replication, so it is worth splitting only when it is large.
size_t OperationsInMessage(size_t open, const kv::v1::PipelineOperation& first) {
  constexpr size_t kParts = 3;
  return std::clamp<size_t>((open + kParts - 1) / kParts, first.has_get() ? 32 : 256,
                            kOperationsMax);
}

}  // namespace

GrpcPipeline::GrpcPipeline(const Clock* clock, grpc::CompletionQueue* queue,
                           std::shared_ptr<grpc::Channel> channel, TokenFile* token,
                           std::string region)
    : clock_(clock),
      queue_(queue),
      channel_(std::move(channel)),
      token_(token),
      region_(std::move(region)),
      stub_(kv::v1::KeyValue::NewStub(channel_)) {}

GrpcPipeline::~GrpcPipeline() = default;

// ---- Events.

void GrpcPipeline::Expect() {
  if (events_++ == 0) {
    self_ = shared_from_this();
  }
}

void GrpcPipeline::OnEvent(Handler handler, bool ok) {
  (this->*handler)(ok);
  std::shared_ptr<GrpcPipeline> self;  // perhaps the last holder, so let go outside the lock
  MutexLock lock(&mutex_);
  if (--events_ == 0) {
    self = std::move(self_);
    idle_.NotifyAll();
  }
}

void GrpcPipeline::Retire() {
  {
    MutexLock lock(&mutex_);
    retired_ = true;
    if (state_ == State::kOpen) {
      state_ = State::kEnding;
    }
  }
  WriteGathered();
}

void GrpcPipeline::Cancel() {
  MutexLock lock(&mutex_);
  cancelled_ = true;
  if (stream_) {
    stream_->context.TryCancel();
  }
  if (alarm_at_) {
    alarm_.Cancel();
  }
}

bool GrpcPipeline::IsIdle() {
  MutexLock lock(&mutex_);
  return events_ == 0;
}

void GrpcPipeline::AwaitIdle() {
  MutexLock lock(&mutex_);
  while (events_ != 0) {
    idle_.Wait(&mutex_);
  }
}

// ---- The stream's life.

bool GrpcPipeline::IsOpen() {
  TokenFile::Header token = token_ == nullptr ? nullptr : token_->Current();
  {
    MutexLock lock(&mutex_);
    if (state_ != State::kOpen) {
      if (state_ == State::kNone && !cancelled_ && !retired_ && clock_->Now() >= open_again_ &&
          channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) {
        OpenStream(std::move(token));
      }
      return false;
    }
    if (stream_->token == token) {
      return true;
    }
    state_ = State::kEnding;  // in good order; the next one has the new token
  }
  WriteGathered();
  return false;
}

void GrpcPipeline::OpenStream(TokenFile::Header token) {
  state_ = State::kOpening;
  writes_done_sent_ = false;
  stream_ = std::make_unique<Stream>();
  if (token != nullptr) {
    stream_->context.AddMetadata("authorization", *token);
  }
  if (!region_.empty()) {
    stream_->context.AddMetadata(kRegionMetadata, region_);
  }
  stream_->token = std::move(token);
  // Prepared first: the event of a call that is started may come before its reader is returned.
  stream_->calls = stub_->PrepareAsyncPipeline(&stream_->context, queue_);
  Expect();
  stream_->calls->StartCall(&started_);
}

void GrpcPipeline::OnStarted(bool /*ok*/) {
  // If it failed, so does the reading.
  {
    MutexLock lock(&mutex_);
    reading_ = true;
    Expect();
  }
  stream_->calls->Read(&stream_->incoming, &read_);
}

void GrpcPipeline::OnRead(bool ok) {
  if (!ok) {
    MutexLock lock(&mutex_);
    reading_ = false;
    state_ = State::kEnding;
    FinishIfDone();
    return;
  }
  std::vector<std::pair<Done, kv::v1::PipelineAnswer>> answers;
  {
    MutexLock lock(&mutex_);
    if (state_ == State::kOpening) {
      state_ = State::kOpen;
    }
    if (stream_->incoming.closing() || retired_) {
      state_ = State::kEnding;
    }
    answers.reserve(static_cast<size_t>(stream_->incoming.answers_size()));
    for (kv::v1::PipelineAnswer& answer : *stream_->incoming.mutable_answers()) {
      // The operation is gone if its deadline has passed.
      if (auto open = TakeOpen(answer.id())) {
        answers.emplace_back(std::move(open->done), std::move(answer));
      }
    }
    stream_->incoming.Clear();
    Expect();
  }
  stream_->calls->Read(&stream_->incoming, &read_);
  const Burst burst;
  for (auto& [done, answer] : answers) {
    done(std::move(answer));
  }
  // Also where no handler sends anything: a stream that is closing waits for our last word.
  Burst::AtEnd([self = shared_from_this()] { self->WriteGathered(); });
}

void GrpcPipeline::FinishIfDone() {
  if (reading_ || writing_) {
    return;
  }
  Expect();
  stream_->calls->Finish(&stream_->status, &finished_);
}

void GrpcPipeline::OnFinished(bool /*ok*/) {
  std::vector<Open> left;
  absl::Status status = StatusOfCall(stream_->status);
  {
    MutexLock lock(&mutex_);
    open_again_ = clock_->Now() + kOpenAgain;
    state_ = State::kNone;
    stream_.reset();
    waiting_.clear();
    for (auto& [id, open] : open_) {
      left.push_back(std::move(open));
    }
    open_.clear();
    deadlines_.clear();
  }
  if (status.ok()) {
    status = absl::UnavailableError("the node ended the stream");
  }
  // What was written may have been done, whatever the stream's status says of the stream.
  const absl::Status lost(absl::StatusCode::kUnavailable, status.message());
  for (Open& open : left) {
    open.done(open.written ? lost : NeverSent("the connection ended before it was sent"));
  }
}

// ---- Operations.

void GrpcPipeline::Send(kv::v1::PipelineOperation operation, MonotonicTime deadline, Done done) {
  Done refused;
  {
    MutexLock lock(&mutex_);
    if (state_ != State::kOpen) {
      refused = std::move(done);
    } else {
      const uint64_t id = ++last_id_;
      operation.set_id(id);
      open_.emplace(id, Open{.done = std::move(done), .deadline = deadline});
      deadlines_.emplace(deadline, id);
      SetAlarm();
      waiting_.push_back(std::move(operation));
      if (writing_ || std::exchange(write_planned_, true)) {
        return;
      }
    }
  }
  if (refused) {
    refused(NeverSent("the connection has just ended"));
    return;
  }
  Burst::AtEnd([self = shared_from_this()] { self->WriteGathered(); });
}

std::optional<GrpcPipeline::Open> GrpcPipeline::TakeOpen(uint64_t id) {
  const auto found = open_.find(id);
  if (found == open_.end()) {
    return std::nullopt;
  }
  std::optional<Open> open = std::move(found->second);
  open_.erase(found);
  deadlines_.erase({open->deadline, id});
  return open;
}

void GrpcPipeline::WriteGathered() {
  MutexLock lock(&mutex_);
  write_planned_ = false;
  if (writing_ || !reading_ || state_ == State::kOpening || writes_done_sent_) {
    return;
  }
  kv::v1::PipelineRequest& message = stream_->outgoing;
  size_t bytes = 0;
  const size_t count_max =
      waiting_.empty() ? 0 : OperationsInMessage(open_.size(), waiting_.front());
  while (!waiting_.empty() && bytes < kMessageBytes &&
         static_cast<size_t>(message.operations_size()) < count_max) {
    const auto open = open_.find(waiting_.front().id());
    if (open != open_.end()) {  // else its deadline has passed
      open->second.written = true;
      bytes += ValueBytesIn(waiting_.front());
      *message.add_operations() = std::move(waiting_.front());
    }
    waiting_.pop_front();
  }
  if (!message.operations().empty()) {
    writing_ = true;
    Expect();
    stream_->calls->Write(message, &written_);
  } else if (state_ == State::kEnding) {
    writes_done_sent_ = writing_ = true;
    Expect();
    stream_->calls->WritesDone(&writes_done_);
  }
}

void GrpcPipeline::OnWritten(bool ok) {
  {
    MutexLock lock(&mutex_);
    writing_ = false;
    stream_->outgoing.Clear();
    if (!ok) {
      state_ = State::kEnding;
    }
    // The reading has ended meanwhile, and left the end of the stream to this event.
    if (!reading_) {
      FinishIfDone();
      return;
    }
    if (!ok) {
      return;  // the reading will end, too
    }
  }
  WriteGathered();
}

void GrpcPipeline::OnWritesDone(bool /*ok*/) {
  MutexLock lock(&mutex_);
  writing_ = false;
  if (!reading_) {
    FinishIfDone();
  }
}

// ---- Deadlines.

void GrpcPipeline::SetAlarm() {
  if (deadlines_.empty() || cancelled_) {
    return;
  }
  const MonotonicTime first = deadlines_.begin()->first;
  if (alarm_at_) {
    if (first + kAlarmSlack < *alarm_at_) {
      alarm_.Cancel();  // the cancellation event sets it again
    }
    return;
  }
  alarm_at_ = first;
  const auto left = std::max<int64_t>((first - clock_->Now()).count(), 0);
  Expect();
  alarm_.Set(queue_,
             gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(left, GPR_TIMESPAN)),
             &alarm_event_);
}

void GrpcPipeline::OnAlarm(bool /*ok*/) {
  std::vector<Open> late;
  {
    MutexLock lock(&mutex_);
    alarm_at_.reset();
    const MonotonicTime now = clock_->Now();
    while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
      late.push_back(*TakeOpen(deadlines_.begin()->second));
    }
    SetAlarm();
  }
  for (Open& open : late) {
    open.done(open.written ? absl::DeadlineExceededError("no answer in time")
                           : NeverSent("not sent in time"));
  }
}

}  // namespace quorate::client
