#include "server/entry/open_watch.h"

#include <utility>

#include "proto/error_detail.h"
#include "server/entry/incoming_request.h"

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
  void OnReply(absl::StatusOr<kv::v1::WatchResponse> message) {
    if (auto reply = Take()) {
      reply(std::move(message));
    }
  }
  void OnDropped() { OnReply(WatchedNodeStops()); }

 private:
  Mutex mutex_;
  Reply<kv::v1::WatchResponse> reply_ ABSL_GUARDED_BY(mutex_);
};

class OpenWatch::FirstMessage final : public IncomingRequest<kv::v1::WatchRequest> {
 public:
  using IncomingRequest::IncomingRequest;

  Reply<kv::v1::WatchResponse> reply;

 private:
  void Respond(absl::StatusOr<kv::v1::WatchResponse>&& message) override {
    reply(std::move(message));
  }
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
  caller_ = std::move(caller);
}

void OpenWatch::Next(Reply<kv::v1::WatchResponse> reply) {
  MutexLock lock(&mutex_);
  if (!std::exchange(asked_, true)) {
    const auto first = std::make_shared<FirstMessage>(all_->entry_, all_->method_, *request_);
    first->reply = std::move(reply);
    std::unique_ptr<WatchStream> stream;
    first->Enter({.caller = caller_, .deadline = MonotonicTime::max(), .refusal = end_},
                 [&](const auto& context, const auto& /*copy*/, auto observed) {
                   stream = all_->service_->Watch(context, *request_);
                   waiter_->Put(std::move(observed));
                 });
    stream_ = std::move(stream);
  } else if (end_.ok()) {
    waiter_->Put(std::move(reply));
  } else {
    reply(end_);
  }
  if (end_.ok()) {
    stream_->Next(ReplyOnce<Waiter, kv::v1::WatchResponse>(waiter_));
  }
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

}  // namespace quorate
