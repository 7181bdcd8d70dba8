// A WatchService for tests of what stands in front of it.
#ifndef SERVER_FRONT_FAKE_WATCHES_H_
#define SERVER_FRONT_FAKE_WATCHES_H_

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "common/mutex.h"
#include "server/entry/services.h"

namespace quorate {

// Its streams keep their questions until the test answers them, in the order in which they came;
// those of destroyed streams too, as a service's loop would for a while. Any thread.
class FakeWatches : public WatchService {
 public:
  using Message = absl::StatusOr<kv::v1::WatchResponse>;

  // With one put.
  static kv::v1::WatchResponse MessageOf(const std::string& token, const std::string& value = "v") {
    kv::v1::WatchResponse message;
    message.set_resume_token(token);
    kv::v1::WatchEvent* const event = message.add_events();
    event->set_kind(kv::v1::WATCH_EVENT_KIND_PUT);
    event->set_key("k");
    event->set_value(value);
    return message;
  }

  std::unique_ptr<WatchStream> Watch(const CallContext&,
                                     const kv::v1::WatchRequest& request) override {
    MutexLock lock(&mutex_);
    last_request_ = request;
    ++streams_;
    changed_.NotifyAll();
    return std::make_unique<Stream>(this);
  }

  // Waits for a question. Whoever lets go of it drops it.
  Reply<kv::v1::WatchResponse> TakeQuestion() {
    MutexLock lock(&mutex_);
    while (requests_.empty()) {
      changed_.Wait(&mutex_);
    }
    Reply<kv::v1::WatchResponse> reply = std::move(requests_.front());
    requests_.pop_front();
    return reply;
  }
  void Answer(Message message) { TakeQuestion()(std::move(message)); }
  // Before the first watch: every question gets this before it returns.
  void AnswerAllAtOnce(kv::v1::WatchResponse message) {
    MutexLock lock(&mutex_);
    at_once_ = std::make_shared<const kv::v1::WatchResponse>(std::move(message));
  }

  void AwaitStreams(size_t count) {
    MutexLock lock(&mutex_);
    while (streams_ != count) {
      changed_.Wait(&mutex_);
    }
  }
  size_t streams() {
    MutexLock lock(&mutex_);
    return streams_;
  }
  [[nodiscard]] size_t asked() const { return asked_.load(); }
  kv::v1::WatchRequest last_request() {
    MutexLock lock(&mutex_);
    return last_request_;
  }

 private:
  class Stream final : public WatchStream {
   public:
    explicit Stream(FakeWatches* service) : service_(service) {}
    ~Stream() override {
      MutexLock lock(&service_->mutex_);
      --service_->streams_;
      service_->changed_.NotifyAll();
    }
    void Next(Reply<kv::v1::WatchResponse> reply) override { service_->Ask(std::move(reply)); }

   private:
    FakeWatches* const service_;
  };

  void Ask(Reply<kv::v1::WatchResponse> reply) {
    ++asked_;
    std::shared_ptr<const kv::v1::WatchResponse> message;
    {
      MutexLock lock(&mutex_);
      message = at_once_;
      if (message == nullptr) {
        requests_.push_back(std::move(reply));
        changed_.NotifyAll();
        return;
      }
    }
    reply(*message);
  }

  std::atomic<size_t> asked_{0};
  Mutex mutex_;
  CondVar changed_;
  size_t streams_ ABSL_GUARDED_BY(mutex_) = 0;
  kv::v1::WatchRequest last_request_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const kv::v1::WatchResponse> at_once_ ABSL_GUARDED_BY(mutex_);
  std::deque<Reply<kv::v1::WatchResponse>> requests_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_FRONT_FAKE_WATCHES_H_
