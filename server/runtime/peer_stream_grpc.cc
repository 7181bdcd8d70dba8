#include "server/runtime/peer_stream_grpc.h"

#include <google/protobuf/io/coded_stream.h>
#include <grpcpp/support/channel_arguments.h>

#include <array>
#include <chrono>
#include <utility>

#include "common/burst.h"
#include "common/check.h"
#include "common/lent_thread.h"
#include "common/tls/grpc_dial.h"
#include "server/runtime/log.h"
#include "server/runtime/tls/grpc_port.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

// A ping a second when there is traffic or a stream; two seconds without an answer end the link.
constexpr int kKeepaliveTimeMs = 1000;
constexpr int kKeepaliveTimeoutMs = 2000;
// On the other connections a ping waits behind data. The transport ends them with the control
// connection.
constexpr int kDataKeepaliveTimeMs = 10'000;
constexpr int kDataKeepaliveTimeoutMs = 60'000;
// Several heartbeats. A sender may have two nodes at one address, of which one is gone for good.
constexpr Duration kForOthersMax = std::chrono::milliseconds(1500);
constexpr grpc::StatusCode kWrongNodeCode = grpc::StatusCode::FAILED_PRECONDITION;
constexpr int kReconnectBackoffMinMs = 100;
constexpr int kReconnectBackoffMaxMs = 1000;
// gRPC takes its "minimum back-off" for the time an attempt to connect may take (20 s if unset).
constexpr int kConnectTimeoutMs = 1000;
// A lost packet to a name server costs this; the resolver itself would wait for many seconds.
constexpr int kResolveTimeoutMs = 2000;
// A call that ended sooner than this after it began counts as a failed attempt.
constexpr Duration kShortLife = std::chrono::seconds(1);
// The overhead of a frame around one envelope.
constexpr size_t kFrameOverhead = 64;

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, PeerConnection connection,
                                           const GrpcPeerTransportOptions& options,
                                           const NodeKeys* keys) {
  const GrpcDial dial = keys == nullptr ? GrpcDial() : GrpcDial::With(keys->texts);
  grpc::ChannelArguments arguments;
  const bool has_data = connection != PeerConnection::kControl;
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, has_data ? kDataKeepaliveTimeMs : kKeepaliveTimeMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS,
                   has_data ? kDataKeepaliveTimeoutMs : kKeepaliveTimeoutMs);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectBackoffMinMs);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   kConnectTimeoutMs * dial.connect_time_factor());
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectBackoffMaxMs);
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kReconnectBackoffMaxMs);
  arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, kResolveTimeoutMs);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetMaxSendMessageSize(static_cast<int>(options.receive_bytes_max));
  return dial.ChannelTo(address, arguments);
}

// Returns an encoded Frame. gRPC sends large envelopes from their own memory.
grpc::ByteBuffer EncodeFrame(std::vector<std::string> envelopes) {
  constexpr size_t kCopiedBytesMax = size_t{4} << 10;
  constexpr char kTag = internal::v1::Frame::kEnvelopesFieldNumber << 3 | 2;  // length-delimited
  std::vector<grpc::Slice> slices;
  std::string copied;
  for (std::string& envelope : envelopes) {
    copied += kTag;
    std::array<uint8_t, 10> length{};
    copied.append(length.data(), google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(
                                     envelope.size(), length.data()));
    if (envelope.size() <= kCopiedBytesMax) {
      copied += envelope;
      continue;
    }
    slices.emplace_back(std::exchange(copied, {}));
    auto* const owned = new std::string(std::move(envelope));
    slices.emplace_back(
        owned->data(), owned->size(), [](void* sent) { delete static_cast<std::string*>(sent); },
        owned);
  }
  if (!copied.empty()) {
    slices.emplace_back(copied);
  }
  return {slices.data(), slices.size()};
}

// Returns an open call's remote address as a target for another channel; empty if unknown.
std::string TargetReachedBy(const grpc::ClientContext& context) {
  const std::string peer = context.peer();
  return peer.starts_with("ipv4:") || peer.starts_with("ipv6:") ? peer : "";
}

}  // namespace

PeerSendStream::PeerSendStream(std::string address, PeerConnection connection,
                               const GrpcPeerTransportOptions& options, const Clock* clock,
                               GrpcWork* work, PeerTransportCounters* counters,
                               ConnectionProbes* probes)
    : address_(std::move(address)),
      connection_(connection),
      options_(options),
      clock_(clock),
      work_(work),
      counters_(counters),
      probes_(probes) {}

void PeerSendStream::Send(std::string bytes) {
  const MonotonicTime now = clock_->Now();
  {
    MutexLock lock(&mutex_);
    const bool fits = bytes.size() + kFrameOverhead <= options_.receive_bytes_max &&
                      queue_bytes_ + bytes.size() <= options_.queue_bytes_max;
    if (closed_ || now < retry_after_ || !fits) {
      counters_->envelopes_dropped.fetch_add(1, std::memory_order_relaxed);
      return;
    }
    last_used_ = now;
    queue_bytes_ += bytes.size();
    queue_.push_back(std::move(bytes));
    if (busy_) {
      return;
    }
  }
  // Take ownership only at the burst's end, so that a thread blocked in its burst blocks no other.
  Burst::AtEnd([self = shared_from_this()] { self->SendQueued(); });
}

void PeerSendStream::SendQueued() {
  {
    MutexLock lock(&mutex_);
    if (closed_ || busy_ || queue_.empty()) {
      return;
    }
    busy_ = true;
    self_ = shared_from_this();
    work_->Begin();
  }
  Step();
}

bool PeerSendStream::CloseIfUnusedSince(MonotonicTime since) {
  MutexLock lock(&mutex_);
  if (busy_ || last_used_ >= since) {
    return false;
  }
  closed_ = true;
  call_.reset();  // cancels it
  return true;
}

PeerSendStream::ControlState PeerSendStream::TakeControlState() {
  MutexLock lock(&mutex_);
  return {.target = control_state_.target,
          .broken_since = std::exchange(control_state_.broken_since, std::nullopt)};
}

void PeerSendStream::Follow(const ControlState& control_state) {
  MutexLock lock(&mutex_);
  control_state_.target = control_state.target;
  if (broken_ || !call_ || !control_state.broken_since ||
      call_->opened > *control_state.broken_since) {
    return;
  }
  broken_ = needs_new_channel_ = true;
  if (busy_) {
    call_->context.TryCancel();
  } else {
    call_.reset();  // cancels it
  }
}

void PeerSendStream::Close() {
  MutexLock lock(&mutex_);
  closed_ = true;
  DropQueue();
  if (call_) {
    call_->context.TryCancel();
  }
}

void PeerSendStream::DropQueue() {
  counters_->envelopes_dropped.fetch_add(queue_.size(), std::memory_order_relaxed);
  queue_.clear();
  queue_bytes_ = 0;
}

std::vector<std::string> PeerSendStream::TakeFrame() {
  std::vector<std::string> frame;
  size_t bytes = 0;
  while (!queue_.empty() && (bytes == 0 || bytes + queue_.front().size() <= options_.frame_bytes)) {
    bytes += queue_.front().size();
    frame.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  queue_bytes_ -= bytes;
  return frame;
}

void PeerSendStream::Step() {
  std::shared_ptr<PeerSendStream> self;
  std::shared_ptr<Call> call;
  std::vector<std::string> frame;
  bool start = false;
  {
    MutexLock lock(&mutex_);
    writing_since_.reset();
    if (queue_.empty()) {
      // A sender may become the owner from here on; this object lives as long as `self`.
      busy_ = false;
      self = std::move(self_);
    } else if (call_) {
      call = call_;
      frame = TakeFrame();
      writing_since_ = clock_->Now();
    } else {
      start = true;
    }
  }
  if (start) {
    StartCall();
    return;
  }
  if (!call) {
    GrpcWork* const work = work_;
    self.reset();  // perhaps the last holder
    work->End();
    return;
  }
  phase_ = Phase::kWriting;
  counters_->frames_sent.fetch_add(1, std::memory_order_relaxed);
  counters_->envelopes_sent.fetch_add(frame.size(), std::memory_order_relaxed);
  call->writer->Write(EncodeFrame(std::move(frame)), this);
}

void PeerSendStream::StartCall() {
  auto keys = ModeOf(options_.tls) < TlsMode::kPrefer ? nullptr : options_.tls->keys();
  bool needs_new_channel = false;
  std::string target;
  {
    MutexLock lock(&mutex_);
    needs_new_channel = std::exchange(needs_new_channel_, false);
    target = control_state_.target.empty() ? address_ : control_state_.target;
  }
  if (needs_new_channel || channel_ == nullptr || keys != keys_ || target != target_) {
    keys_ = std::move(keys);
    target_ = std::move(target);
    channel_ = MakeChannel(target_, connection_, options_, keys_.get());
  }
  auto call = std::make_shared<Call>();
  call->opened = clock_->Now();
  call->writer.reset(grpc::internal::ClientAsyncWriterFactory<grpc::ByteBuffer>::Create(
      channel_.get(), work_->queue(),
      {"/internal.v1.Peer/Deliver", grpc::internal::RpcMethod::CLIENT_STREAMING}, &call->context,
      &call->end, /*start=*/false, nullptr));
  {
    MutexLock lock(&mutex_);
    call_ = call;
    // Close found no call to cancel.
    if (closed_) {
      call->context.TryCancel();
    }
  }
  phase_ = Phase::kStarting;
  was_open_ = false;
  call->writer->StartCall(this);
}

void PeerSendStream::Proceed(bool ok) {
  if (phase_ == Phase::kFinishing) {
    CallEnded();
    return;
  }
  if (!ok) {
    std::shared_ptr<Call> call;
    {
      MutexLock lock(&mutex_);
      call = call_;
    }
    phase_ = Phase::kFinishing;
    call->writer->Finish(&call->status, this);
    return;
  }
  if (phase_ == Phase::kStarting) {
    was_open_ = true;
    logged_cause_.clear();
    if (connection_ == PeerConnection::kControl) {
      LogInfo("peer/connected", {{"address", address_}});
    }
    MutexLock lock(&mutex_);
    broken_ = false;
    if (connection_ == PeerConnection::kControl) {
      control_state_.target = TargetReachedBy(call_->context);
    }
  }
  worked_at_ = clock_->Now();
  Step();
}

void PeerSendStream::CallEnded() {
  const MonotonicTime now = clock_->Now();
  std::shared_ptr<Call> ended;
  {
    MutexLock lock(&mutex_);
    broken_ = true;
    if (connection_ == PeerConnection::kControl && was_open_) {
      control_state_ = {.broken_since = worked_at_};
    }
    ended = std::move(call_);
    call_.reset();
    // gRPC would keep the connection, and so the address that the name once had.
    needs_new_channel_ = needs_new_channel_ || ended->status.error_code() == kWrongNodeCode;
    // After a failed connect the queue is stale. After a broken link it may still be sent.
    if (!was_open_ || now - ended->opened < kShortLife) {
      retry_after_ = now + options_.retry_delay;
      DropQueue();
    }
  }
  if (was_open_ && ended->status.error_code() != grpc::StatusCode::CANCELLED) {
    LogInfo("peer/disconnected", {{"address", address_}, {"cause", ended->status.error_message()}});
  } else if (!was_open_ && connection_ == PeerConnection::kControl) {
    LogConnectFailure();
  }
  Step();
}

void PeerSendStream::LogConnectFailure() {
  std::string cause = probes_->Ask(address_).cause;
  if (!cause.empty() && cause != logged_cause_) {
    LogWarning("peer/cannot_connect", {{"address", address_}, {"cause", cause}});
    logged_cause_ = std::move(cause);
  }
}

void PeerReceiveStream::Accept(Environment* environment) {
  auto* stream = new PeerReceiveStream(environment);
  grpc::ServerCompletionQueue* const queue = environment->work->queue();
  environment->service->RequestDeliver(&stream->context_, &stream->reader_, queue, queue, stream);
}

PeerReceiveStream::PeerReceiveStream(Environment* environment)
    : environment_(environment), reader_(&context_) {
  environment_->work->Begin();
}

void PeerReceiveStream::End() {
  if (phase_ != Phase::kAccepting) {
    --environment_->streams;
  }
  GrpcWork* const work = environment_->work;
  delete this;
  // This comes last, because the waiter may then destroy what the stream uses.
  work->End();
}

void PeerReceiveStream::Proceed(bool ok) {
  switch (phase_) {
    case Phase::kAccepting:
      if (!ok) {
        End();
        return;
      }
      Accept(environment_);
      Begin();
      return;
    case Phase::kReading:
      if (ok) {
        TakeFrame();
        return;
      }
      phase_ = Phase::kFinishing;
      reader_.Finish({}, grpc::Status::OK, this);
      return;
    case Phase::kFinishing:
      End();
      return;
  }
}

void PeerReceiveStream::Begin() {
  phase_ = Phase::kReading;
  grpc::Status refusal;
  if (++environment_->streams > environment_->streams_max) {
    refusal = {grpc::StatusCode::RESOURCE_EXHAUSTED, "too many peer streams"};
  } else if (IsTlsFromNonNode(context_)) {
    refusal = {grpc::StatusCode::PERMISSION_DENIED,
               "the peer port accepts only nodes' certificates"};
  }
  if (!refusal.ok()) {
    phase_ = Phase::kFinishing;
    reader_.FinishWithError(refusal, this);
    return;
  }
  reader_.Read(&frame_, this);
}

void PeerReceiveStream::TakeFrame() {
  environment_->counters->envelopes_received.fetch_add(
      static_cast<uint64_t>(frame_.envelopes_size()), std::memory_order_relaxed);
  bool has_reached_another = false;
  for (std::string& envelope : *frame_.mutable_envelopes()) {
    const Addressee addressee = environment_->receive(std::move(envelope));
    if (addressee == Addressee::kThisNode) {
      for_others_since_.reset();
    } else if (addressee == Addressee::kAnother) {
      const MonotonicTime now = environment_->clock->Now();
      for_others_since_ = for_others_since_.value_or(now);
      has_reached_another = now - *for_others_since_ >= kForOthersMax;
    }
  }
  frame_.Clear();
  if (has_reached_another) {
    phase_ = Phase::kFinishing;
    reader_.FinishWithError({kWrongNodeCode, "another node listens at this address"}, this);
    return;
  }
  LentThread::Afterwards([this] { reader_.Read(&frame_, this); });
}

}  // namespace quorate
