#include "server/entry/open_watch.h"

#include <utility>

#include "internal/v1/caller.pb.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

absl::Status WatchedNodeStops() {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE,
                   "the node is stopping; resume at another node with the last resume token");
}

}  // namespace

// The open Next. Shared with the service's reply, which may come when the watch and its port are
// gone, and then finds nobody here.
class OpenWatch::Waiter {
 public:
  void Put(Reply<kv::v1::WatchResponse> reply) {
    MutexLock lock(&mutex_);
    reply_ = std::move(reply);
  }
  // Null: nobody waits.
  Reply<kv::v1::WatchResponse> Take() {
    MutexLock lock(&mutex_);
    return std::exchange(reply_, nullptr);
  }

 private:
  Mutex mutex_;
  Reply<kv::v1::WatchResponse> reply_ ABSL_GUARDED_BY(mutex_);
};

// Answers the waiter even if the service drops it.
class OpenWatch::ServiceReply {
 public:
  explicit ServiceReply(std::shared_ptr<Waiter> waiter) : waiter_(std::move(waiter)) {}
  ServiceReply(ServiceReply&&) noexcept = default;
  ServiceReply& operator=(ServiceReply&&) = delete;
  ~ServiceReply() {
    if (waiter_ != nullptr) {
      (*this)(WatchedNodeStops());
    }
  }
  void operator()(absl::StatusOr<kv::v1::WatchResponse> message) {
    if (auto reply = std::exchange(waiter_, nullptr)->Take()) {
      reply(std::move(message));
    }
  }

 private:
  std::shared_ptr<Waiter> waiter_;
};

void OpenWatches::EndAll() {
  const absl::Status why = WatchedNodeStops();
  MutexLock lock(&mutex_);
  ended_.store(true);
  // No watch is destroyed meanwhile, because its destructor needs the lock.
  for (OpenWatch* watch : watches_) {
    watch->End(why);
  }
}

OpenWatch::OpenWatch(OpenWatches* all) : all_(all), waiter_(std::make_shared<Waiter>()) {
  MutexLock lock(&all_->mutex_);
  all_->watches_.insert(this);
  if (all_->service_ == nullptr) {
    End(absl::UnimplementedError("this server has no watches"));
  } else if (all_->ended()) {
    End(WatchedNodeStops());
  }
}

OpenWatch::~OpenWatch() {
  // In this order, or EndAll could return while the stream is still there.
  End(absl::CancelledError());
  MutexLock lock(&all_->mutex_);
  all_->watches_.erase(this);
}

void OpenWatch::Begin(const kv::v1::WatchRequest* request,
                      std::shared_ptr<const internal::v1::Caller> caller) {
  request_ = request;
  peer_ = caller->address();
  observation_.Begin(all_->metrics_, &request->header(), all_->clock_->Now());
  CallContext context;
  context.deadline = MonotonicTime::max();
  context.trace_id = request->header().trace().trace_id();
  context.caller = std::move(caller);
  MutexLock lock(&mutex_);
  if (end_.ok()) {
    stream_ = all_->service_->Watch(context, *request);
  }
}

void OpenWatch::Next(Reply<kv::v1::WatchResponse> reply) {
  MutexLock lock(&mutex_);
  if (!std::exchange(asked_, true)) {
    reply = [this,
             first = std::move(reply)](absl::StatusOr<kv::v1::WatchResponse> message) mutable {
      Observe(message.status());
      first(std::move(message));
    };
  }
  if (!end_.ok()) {
    reply(end_);
    return;
  }
  waiter_->Put(std::move(reply));
  stream_->Next(ServiceReply(waiter_));
}

void OpenWatch::End(const absl::Status& why) {
  MutexLock lock(&mutex_);
  end_.Update(why);
  // Take the reply first, or it would get the service's error for the destroyed stream.
  Reply<kv::v1::WatchResponse> reply = waiter_->Take();
  stream_.reset();
  if (reply) {
    reply(end_);
  }
}

void OpenWatch::Observe(const absl::Status& status) {
  observation_.End(status, *all_->clock_, [this] {
    return RequestDescription{
        .peer = peer_, .header = &request_->header(), .key_bytes = request_->key().size()};
  });
}

}  // namespace quorate
