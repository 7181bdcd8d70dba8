#include "server/front/http/http_watch_call.h"

#include <fmt/format.h>

#include <utility>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/front/http/http_watch_events.h"

namespace quorate {
namespace {

constexpr uint32_t kWatchRetryDelayMs = 1000;
// A piece ends with the event that passes this: as JSON a whole message may have six times the
// bytes that the service counts for it.
constexpr size_t kWatchPieceBytes = size_t{64} << 10;

}  // namespace

HttpWatchCall::HttpWatchCall(HttpWatches* watches, const HttpConnection* connection,
                             kv::v1::WatchRequest request)
    : watches_(watches),
      connection_(connection),
      request_(std::move(request)),
      watch_(&watches->open) {}

HttpWatchCall::~HttpWatchCall() {
  if (has_thread_) {
    watches_->threads_taken.fetch_sub(1);
  }
}

absl::Status HttpWatchCall::TakeThread() {
  has_thread_ = watches_->threads_taken.fetch_add(1) < watches_->threads_max;
  if (has_thread_) {
    return absl::OkStatus();
  }
  watches_->threads_taken.fetch_sub(1);
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_QUEUE_FULL);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_retry_delay_ms(kWatchRetryDelayMs);
  return MakeError(
      detail,
      fmt::format("the node is at its limit of {} HTTP watches; ask another node, or watch by gRPC",
                  watches_->threads_max));
}

HttpReply HttpWatchCall::Begin(const HttpHead& head) {
  if (const absl::Status thread = TakeThread(); !thread.ok()) {
    watch_.End(thread);  // and so it is counted as refused
  }
  watch_.Begin(&request_, connection_->CallerWith(head));
  if (const absl::Status first = AwaitMessage(); !first.ok()) {
    return {.answer = HttpErrorAnswer(first, /*writes=*/false)};
  }
  return {.answer = HttpWatchAnswer(), .next_piece = [this] { return NextPiece(); }};
}

absl::Status HttpWatchCall::AwaitMessage() {
  kv::v1::WatchResponse().Swap(&message_);  // Clear would keep its memory
  events_sent_ = 0;
  watch_.Next([this](absl::StatusOr<kv::v1::WatchResponse> message) {
    MutexLock lock(&mutex_);
    come_.emplace(std::move(message));
    has_come_.NotifyOne();
  });
  while (true) {
    {
      MutexLock lock(&mutex_);
      if (!come_) {
        has_come_.WaitFor(&mutex_, kHttpPollInterval);
      }
      if (come_) {
        ASSIGN_OR_RETURN(message_, *std::exchange(come_, std::nullopt));
        return CheckHttpWatchToken(message_);
      }
    }
    if (connection_->ClientIsGone()) {
      watch_.End(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                           "the client closed its side of the connection; keep it open"));
    }
  }
}

HttpPiece HttpWatchCall::NextPiece() {
  if (events_sent_ == HttpWatchEventCount(message_)) {
    if (const absl::Status next = AwaitMessage(); !next.ok()) {
      return {.bytes = HttpWatchErrorEvent(next), .then = HttpPiece::Then::kAborted};
    }
  }
  HttpPiece piece{.bytes = events_sent_ == 0 ? HttpWatchOpeningEvent(message_, &is_ready_) : "",
                  .then = HttpPiece::Then::kMore};
  while (events_sent_ < HttpWatchEventCount(message_) && piece.bytes.size() < kWatchPieceBytes) {
    AppendHttpWatchEvent(message_, events_sent_++, request_.keys_only(), &piece.bytes);
  }
  return piece;
}

}  // namespace quorate
