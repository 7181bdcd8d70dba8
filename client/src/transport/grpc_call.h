// One gRPC request of GrpcTransport, from waiting for its channel to its answer.
#ifndef CLIENT_SRC_TRANSPORT_GRPC_CALL_H_
#define CLIENT_SRC_TRANSPORT_GRPC_CALL_H_

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "client/src/transport/grpc_error.h"
#include "client/src/transport/grpc_event.h"
#include "client/src/transport/grpc_pipeline.h"
#include "client/src/transport/transport.h"
#include "common/mutex.h"
#include "common/tls/connection_probes.h"
#include "kv/v1/key_value.grpc.pb.h"
#include "proto/error_detail.h"
#include "proto/grpc_status.h"

namespace quorate::client {

struct GrpcNode {
  std::string address;
  MonotonicTime created_at;
  ConnectionProbes* probes = nullptr;  // owned by the transport
  TokenFile* token = nullptr;          // likewise
  std::string region;                  // the client's; may be empty
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<kv::v1::KeyValue::Stub> key_value;
  std::shared_ptr<GrpcPipeline> pipeline;
  std::atomic<size_t> watches{0};  // the number open on this channel
};

class GrpcCall;

// Tracks the requests in flight that do not use a pipeline. Thread-safe.
class GrpcCalls {
 public:
  // Both arguments must outlive this object.
  GrpcCalls(const Clock* clock, grpc::CompletionQueue* queue) : clock_(clock), queue_(queue) {}

  // Begins the call and keeps it until its answer was handed over.
  void Run(std::unique_ptr<GrpcCall> call) ABSL_LOCKS_EXCLUDED(mutex_);
  // Handles a completion-queue event of `call`.
  void Advance(GrpcCall* call, bool ok);
  // Cancels all calls, waits for their handlers, and refuses later ones.
  void Close() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  void End(GrpcCall* call, const absl::Status& failure) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  grpc::CompletionQueue* const queue_;
  // gRPC is never called with it held, except to cancel (which does not call back).
  Mutex mutex_;
  CondVar ended_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::set<GrpcCall*> calls_ ABSL_GUARDED_BY(mutex_);
};

// Owned by GrpcCalls. At most one event is pending for it at any time.
class GrpcCall : public GrpcEvent {
 public:
  GrpcCall(std::shared_ptr<GrpcNode> node, MonotonicTime deadline)
      : node_(std::move(node)), deadline_(deadline) {}
  virtual ~GrpcCall() = default;
  GrpcCall(const GrpcCall&) = delete;
  GrpcCall& operator=(const GrpcCall&) = delete;

  void Happened(bool ok) final { owner_->Advance(this, ok); }
  void set_owner(GrpcCalls* owner) { owner_ = owner; }
  // Before Begin: leaves half of the time for another node if this one does not connect.
  void ShareTime() { shares_time_ = true; }
  // Before Begin.
  void AddMetadata(const std::string& name, const std::string& value) {
    context_.AddMetadata(name, value);
  }

  // Sends the request, or waits for the channel to connect. Returns true if an event is pending.
  // Otherwise nothing was sent, and *failure says why.
  bool Begin(grpc::CompletionQueue* queue, MonotonicTime now, absl::Status* failure);
  // Handles an event, and returns true if another is pending. Otherwise the response has arrived,
  // or nothing was sent and *failure is set.
  bool Advance(grpc::CompletionQueue* queue, bool ok, MonotonicTime now, absl::Status* failure);
  // Any thread, while the call exists.
  void Cancel() {
    cancelled_.store(true);
    context_.TryCancel();
  }
  // Cancels the call, and ensures that an event follows.
  virtual void BreakOff() { Cancel(); }

  // Runs the handler once, with the response, or with `failure` if nothing was sent.
  virtual void Deliver(const absl::Status& failure) = 0;

 protected:
  // Starts the request; an event follows.
  virtual void Start(grpc::CompletionQueue* queue) = 0;
  // Handles an event after Start. Returns true if another follows, after BreakOff at the latest.
  virtual bool Proceed(bool ok) = 0;
  // Returns whether a call that cannot connect waits for the cause to be diagnosed. Other calls
  // move to the next node at once, and get the cause on a later attempt.
  [[nodiscard]] virtual bool AwaitsCause() const { return false; }

  [[nodiscard]] void* tag() { return static_cast<GrpcEvent*>(this); }
  [[nodiscard]] GrpcNode& node() { return *node_; }
  [[nodiscard]] grpc::ClientContext* context() { return &context_; }
  [[nodiscard]] bool cancelled() const { return cancelled_.load(); }
  // It was sent with a token that has been replaced since.
  [[nodiscard]] bool HasOldToken() const { return token_ != node_->token->Current(); }

 private:
  const std::shared_ptr<GrpcNode> node_;
  const MonotonicTime deadline_;
  MonotonicTime connect_until_{};  // zero before Begin
  GrpcCalls* owner_ = nullptr;
  std::atomic<bool> cancelled_{false};
  bool started_ = false;
  bool shares_time_ = false;
  TokenFile::Header token_;
  grpc::ClientContext context_;
};

// A request with one answer.
template <class Request, class Response>
class GrpcUnaryCall final : public GrpcCall {
 public:
  GrpcUnaryCall(std::shared_ptr<GrpcNode> node, MonotonicTime deadline, Request request,
                Done<Response> done)
      : GrpcCall(std::move(node), deadline), request_(std::move(request)), done_(std::move(done)) {}

  void Deliver(const absl::Status& failure) override {
    if (!failure.ok()) {
      done_(failure);
    } else if (status_.ok()) {
      done_(std::move(response_));
    } else {
      done_(StatusOfCall(status_));
    }
  }

 private:
  using Message = google::protobuf::MessageLite;

  void Start(grpc::CompletionQueue* queue) override {
    static const std::string* const path =
        new std::string((kMethodOf<Request>.is_admin() ? "/kv.v1.Admin/" : "/kv.v1.KeyValue/") +
                        std::string(kMethodOf<Request>.name));
    reader_ = grpc::TemplatedGenericStub<Message, Message>(node().channel)
                  .PrepareUnaryCall(context(), *path, request_, queue);
    reader_->StartCall();
    reader_->Finish(&response_, &status_, tag());
  }
  bool Proceed(bool /*ok*/) override { return false; }
  // Init is tried only once, and is the first call to hit a mistake in the TLS files.
  [[nodiscard]] bool AwaitsCause() const override {
    return std::is_same_v<Response, kv::v1::InitResponse>;
  }

  const Request request_;
  Done<Response> done_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<Message>> reader_;
  Response response_;
  grpc::Status status_;
};

// The first message of a Scan with single_page.
class GrpcScanCall final : public GrpcCall {
 public:
  GrpcScanCall(std::shared_ptr<GrpcNode> node, MonotonicTime deadline, kv::v1::ScanRequest request,
               Done<kv::v1::ScanResponse> done)
      : GrpcCall(std::move(node), deadline), request_(std::move(request)), done_(std::move(done)) {}

  void Deliver(const absl::Status& failure) override;

 private:
  enum class Step : uint8_t { kStarting, kReading, kFinishing };

  void Start(grpc::CompletionQueue* queue) override;
  bool Proceed(bool ok) override;

  const kv::v1::ScanRequest request_;
  Done<kv::v1::ScanResponse> done_;
  Step step_ = Step::kStarting;
  bool got_page_ = false;
  std::unique_ptr<grpc::ClientAsyncReader<kv::v1::ScanResponse>> reader_;
  kv::v1::ScanResponse response_;
  grpc::Status status_;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_CALL_H_
