#ifndef SERVER_FRONT_RESP_REQUESTER_H_
#define SERVER_FRONT_RESP_REQUESTER_H_

#include <atomic>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "server/entry/incoming_request.h"
#include "server/entry/redis_pipeline.h"
#include "server/front/resp/port.h"

namespace quorate::resp {

// Takes one session's requests through the node's entry, and paces their retries.
// The session owns it and uses it on its loop. Callbacks run there later, unless it is destroyed.
class Requester {
 public:
  template <class Request>
  using Done = absl::AnyInvocable<void(const Request&, absl::StatusOr<ResponseOf<Request>>)>;

  // The arguments outlive it.
  Requester(Port* port, Executor* loop, const ClientState* client);
  ~Requester();
  Requester(const Requester&) = delete;
  Requester& operator=(const Requester&) = delete;

  // Starts the time within which a request and its retries must succeed.
  void StartTimeout(Duration most = Duration::max());
  template <class Request>
  void Send(Request request, bool writes, std::type_identity_t<Done<Request>> done) {
    EntryMethod method = std::is_same_v<Request, internal::v1::ExecuteRequest>
                             ? port_->execute_method()
                             : port_->options().entry->MethodFor<Request>();
    method.kind = writes ? RequestKind::kWrite : RequestKind::kRead;
    method.writes = writes;
    request.mutable_header()->set_keyspace(client_->keyspace);
    std::make_shared<Attempt<Request>>(this, method, std::move(request), std::move(done))
        ->Enter(NewArrival(), port_->options().service);
  }
  // Returns whether the error is transient and time remains. The caller judges whether it is safe.
  [[nodiscard]] bool MayRetry(const absl::Status& error) const;
  void RetryLater(const absl::Status& error, Task retry);
  void StopRetrying() { stopped_ = true; }
  // Also asks the node to end its own retries. The attempts in flight are still answered.
  void GiveUp();
  [[nodiscard]] bool stopped() const { return stopped_; }

  // Returns a function with which any thread can post `task`, even once the requester is gone.
  [[nodiscard]] std::function<void()> Remote(std::function<void()> task) const;
  // Runs `task` on the loop, unless the requester is gone by then.
  void PostAt(MonotonicTime time, Task task) const;

 private:
  // The way back to the session, which the service may outlive.
  struct Mailbox {
    Mutex mutex;
    Executor* loop ABSL_GUARDED_BY(mutex) = nullptr;
    bool open = true;  // only the loop uses it

    void Post(Task task);
  };

  // One call of the service.
  template <class Request>
  class Attempt final : public IncomingRequest<Request> {
   public:
    Attempt(Requester* owner, const EntryMethod& method, Request request, Done<Request> done)
        : IncomingRequest<Request>(owner->port_->options().entry, method, std::move(request)),
          port_(owner->port_),
          admission_(&port_->options().entry->admission()),
          mailbox_(owner->mailbox_),
          done_(std::move(done)) {}

   private:
    bool IsPipelined() override {
      if constexpr (std::is_same_v<Request, internal::v1::ExecuteRequest>) {
        return IsDeepPipeline(this->request());
      }
      return false;
    }
    void Respond(absl::StatusOr<ResponseOf<Request>>&& response) override {
      response_ = std::move(response);
      // Many readers can produce replies faster than the loop takes them.
      if (IsLargeRead() &&
          admission_->UsageOf(RequestKind::kRead).bytes - this->ticket()->expected_bytes() >
              2 * admission_->BoundOf(RequestKind::kRead).bytes_max) {
        response_ = NoRoomForReplies();
        this->ticket().reset();
      }
      mailbox_->Post([self = std::static_pointer_cast<Attempt>(this->shared_from_this())] {
        self->Deliver();
      });
    }
    [[nodiscard]] bool IsLargeRead() {
      return this->kind() == RequestKind::kRead && response_.ok() &&
             this->ticket()->expected_bytes() > kSmallBufferBytes;
    }
    void Deliver() {
      this->ticket().reset();  // the port counts the reply from here on
      if (!mailbox_->open) {
        return;
      }
      const bool reads = this->kind() == RequestKind::kRead;
      if ((reads ? port_->IsOutputHalfFull() : port_->IsOutputFull()) && response_.ok() &&
          response_->ByteSizeLong() > kSmallBufferBytes) {
        response_ = reads ? NoRoomForReplies() : ReplyDropped();
      }
      std::exchange(done_, nullptr)(this->request(), std::move(response_));
    }

    const Port* const port_;  // valid while the mailbox is open
    const Admission* const admission_;
    const std::shared_ptr<Mailbox> mailbox_;
    Done<Request> done_;
    absl::StatusOr<ResponseOf<Request>> response_;
  };

  [[nodiscard]] static absl::Status NoRoomForReplies();
  [[nodiscard]] static absl::Status ReplyDropped();
  [[nodiscard]] RequestArrival NewArrival();
  [[nodiscard]] Duration PauseAfter(const absl::Status& error) const;

  Port* const port_;
  Executor* const loop_;
  const ClientState* const client_;
  const std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();
  std::vector<std::weak_ptr<std::atomic<bool>>> given_up_;  // of the attempts in flight
  MonotonicTime deadline_{};
  int retries_ = 0;
  bool stopped_ = false;
  bool stopped_in_pause_ = false;  // so the retry that was waiting is refused
  Task retry_;                     // kept here, so that its request is freed with the session
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_REQUESTER_H_
