#include "client/src/transport/grpc_watch.h"

#include <cstdint>
#include <utility>

#include "client/src/transport/grpc_error.h"
#include "common/mutex.h"

namespace quorate::client {
namespace {

class GrpcWatchCall;

// State shared by a WatchChannel and its call. Either may be destroyed first.
struct GrpcWatchLink {
  // gRPC is called with it held, and does not call back.
  Mutex mutex;
  GrpcWatchCall* call ABSL_GUARDED_BY(mutex) = nullptr;  // null: it has ended
  absl::Status end ABSL_GUARDED_BY(mutex);               // then: how
  Done<kv::v1::WatchResponse> done ABSL_GUARDED_BY(mutex);
};

// Reads a message only when one is asked for; in between no event is pending for it.
class GrpcWatchCall final : public GrpcCall {
 public:
  GrpcWatchCall(std::shared_ptr<GrpcNode> node, kv::v1::WatchRequest request,
                std::shared_ptr<GrpcWatchLink> link)
      : GrpcCall(std::move(node), MonotonicTime::max()),
        request_(std::move(request)),
        link_(std::move(link)) {}

  // Starts the next gRPC operation if none is in flight. The caller holds the link's lock.
  void Resume(bool is_asked) {
    if (step_ != Step::kIdle) {
      return;
    }
    if (cancelled()) {
      Finish();
    } else if (is_asked) {
      step_ = Step::kReading;
      reader_->Read(&response_, tag());
    }
  }

  void BreakOff() override {
    MutexLock lock(&link_->mutex);
    Cancel();
    Resume(/*is_asked=*/false);
  }

  void Deliver(const absl::Status& failure) override {
    node().watches.fetch_sub(1);
    if (status_.error_code() == grpc::StatusCode::UNAUTHENTICATED && HasOldToken()) {
      status_ = grpc::Status::OK;  // it goes on with the new one
    }
    const absl::Status end = !failure.ok()  ? failure
                             : status_.ok() ? absl::UnavailableError("the node ended the watch")
                                            : StatusOfCall(status_);
    Done<kv::v1::WatchResponse> done;
    {
      MutexLock lock(&link_->mutex);
      link_->call = nullptr;
      link_->end = end;
      done = std::exchange(link_->done, nullptr);
    }
    if (done) {
      done(end);
    }
  }

 private:
  enum class Step : uint8_t { kStarting, kIdle, kReading, kFinishing };

  void Start(grpc::CompletionQueue* queue) override {
    // Prepared first: the event of a call that is started may come before its reader is returned.
    reader_ = node().key_value->PrepareAsyncWatch(context(), request_, queue);
    reader_->StartCall(tag());
  }

  bool Proceed(bool ok) override {
    Done<kv::v1::WatchResponse> done;
    kv::v1::WatchResponse message;
    {
      MutexLock lock(&link_->mutex);
      if (step_ == Step::kFinishing) {
        return false;
      }
      if (!ok) {
        Finish();
        return true;
      }
      if (step_ == Step::kReading) {
        done = std::exchange(link_->done, nullptr);
        message.Swap(&response_);
      }
      step_ = Step::kIdle;
      Resume(/*is_asked=*/link_->done != nullptr);
    }
    if (done) {
      done(std::move(message));
    }
    return true;
  }

  void Finish() {
    step_ = Step::kFinishing;
    reader_->Finish(&status_, tag());
  }

  const kv::v1::WatchRequest request_;
  const std::shared_ptr<GrpcWatchLink> link_;
  Step step_ = Step::kStarting;  // under the link's lock
  std::unique_ptr<grpc::ClientAsyncReader<kv::v1::WatchResponse>> reader_;
  kv::v1::WatchResponse response_;
  grpc::Status status_;
};

class GrpcWatchLine final : public WatchChannel {
 public:
  explicit GrpcWatchLine(std::shared_ptr<GrpcWatchLink> link) : link_(std::move(link)) {}
  ~GrpcWatchLine() override {
    Done<kv::v1::WatchResponse> dropped;  // without the lock
    MutexLock lock(&link_->mutex);
    dropped = std::exchange(link_->done, nullptr);
    if (link_->call != nullptr) {
      link_->call->Cancel();
      link_->call->Resume(/*is_asked=*/false);
    }
  }
  GrpcWatchLine(const GrpcWatchLine&) = delete;
  GrpcWatchLine& operator=(const GrpcWatchLine&) = delete;

  void Next(Done<kv::v1::WatchResponse> done) override {
    const std::shared_ptr<GrpcWatchLink> link = link_;  // the handler may destroy the channel
    absl::Status end;
    {
      MutexLock lock(&link->mutex);
      if (link->call != nullptr) {
        link->done = std::move(done);
        link->call->Resume(/*is_asked=*/true);
        return;
      }
      end = link->end;
    }
    done(std::move(end));
  }

 private:
  const std::shared_ptr<GrpcWatchLink> link_;
};

}  // namespace

std::unique_ptr<WatchChannel> OpenGrpcWatch(GrpcCalls* calls, std::shared_ptr<GrpcNode> node,
                                            const kv::v1::WatchRequest& request) {
  auto link = std::make_shared<GrpcWatchLink>();
  auto call = std::make_unique<GrpcWatchCall>(std::move(node), request, link);
  {
    MutexLock lock(&link->mutex);
    link->call = call.get();
  }
  calls->Run(std::move(call));
  return std::make_unique<GrpcWatchLine>(std::move(link));
}

}  // namespace quorate::client
