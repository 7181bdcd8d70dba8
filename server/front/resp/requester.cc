#include "server/front/resp/requester.h"

#include <algorithm>
#include <chrono>

#include "common/backoff.h"
#include "proto/error_detail.h"
#include "server/front/resp/error_replies.h"

namespace quorate::resp {
namespace {

constexpr Backoff kRetryPause{.first = std::chrono::milliseconds(5),
                              .max = std::chrono::milliseconds(100)};
// A stopping node waits for the pause to end.
constexpr Duration kRetryPauseMax = std::chrono::seconds(1);
// With less time, a late retry would only turn "not done" into "unknown".
constexpr Duration kAttemptTimeMin = std::chrono::seconds(1);
constexpr uint32_t kNoRoomDelayMs = 250;

}  // namespace

Requester::Requester(Port* port, Executor* loop, const ClientState* client)
    : port_(port), loop_(loop), client_(client) {
  const MutexLock lock(&mailbox_->mutex);
  mailbox_->loop = loop;
}

Requester::~Requester() {
  GiveUp();
  const MutexLock lock(&mailbox_->mutex);
  mailbox_->loop = nullptr;
  mailbox_->open = false;
}

void Requester::GiveUp() {
  StopRetrying();
  for (const auto& attempt : given_up_) {
    if (const auto flag = attempt.lock()) {
      flag->store(true);
    }
  }
}

void Requester::Mailbox::Post(Task task) {
  const MutexLock lock(&mutex);
  if (loop != nullptr) {
    loop->Post(std::move(task));
  }
}

void Requester::StartTimeout(Duration most) {
  deadline_ = port_->clock().Now() + std::min<Duration>(most, kTimeoutDefault);
  retries_ = 0;
}

absl::Status Requester::NoRoomForReplies() {
  return RefusalToRetry(kv::v1::REASON_QUEUE_FULL, kNoRoomDelayMs,
                        "the node holds too many replies that its clients have not read");
}

absl::Status Requester::ReplyDropped() {
  return MakeError(kv::v1::REASON_ANSWER_TOO_LARGE, kv::v1::OUTCOME_UNKNOWN,
                   std::string(NoRoomForReplies().message()));
}

RequestArrival Requester::NewArrival() {
  const MonotonicTime now = port_->clock().Now();
  auto given_up = std::make_shared<std::atomic<bool>>(false);
  std::erase_if(given_up_, [](const auto& attempt) { return attempt.expired(); });
  given_up_.push_back(given_up);
  return {.caller = client_->caller,
          .deadline = std::max(deadline_, now + kAttemptTimeMin),
          .time = now,
          .given_up = std::move(given_up),
          .refusal = stopped_in_pause_       ? NodeStoppingError(/*maybe_done=*/false)
                     : port_->IsOutputFull() ? NoRoomForReplies()
                                             : absl::OkStatus()};
}

Duration Requester::PauseAfter(const absl::Status& error) const {
  const auto detail = DetailOf(error);
  return std::max<Duration>(std::chrono::milliseconds(detail ? detail->retry_delay_ms() : 0),
                            kRetryPause.Delay(retries_));
}

bool Requester::MayRetry(const absl::Status& error) const {
  return IsTransient(error) && !stopped_ && port_->clock().Now() + PauseAfter(error) < deadline_;
}

void Requester::RetryLater(const absl::Status& error, Task retry) {
  retry_ = std::move(retry);
  PostAt(port_->clock().Now() + std::min(PauseAfter(error), kRetryPauseMax), [this] {
    ++retries_;
    stopped_in_pause_ = stopped_;
    std::exchange(retry_, nullptr)();
  });
}

void Requester::PostAt(MonotonicTime time, Task task) const {
  loop_->PostAt(time, [mailbox = mailbox_, task = std::move(task)]() mutable {
    if (mailbox->open) {
      task();
    }
  });
}

std::function<void()> Requester::Remote(std::function<void()> task) const {
  return [mailbox = mailbox_, task = std::move(task)] {
    mailbox->Post([mailbox, task] {
      if (mailbox->open) {
        task();
      }
    });
  };
}

}  // namespace quorate::resp
