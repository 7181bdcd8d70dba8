#include "server/front/resp/request_lane.h"

#include <algorithm>
#include <string>
#include <utility>

#include "proto/error_detail.h"
#include "server/front/resp/error_replies.h"
#include "server/front/resp/parser.h"
#include "server/redis/collections/blocking_commands.h"
#include "server/replication/no_space.h"

namespace quorate::resp {
namespace {

using internal::v1::ExecuteRequest;
using internal::v1::ExecuteResponse;
using internal::v1::REDIS_ACCESS_READ;

constexpr size_t kWindowMin = 16;

// This includes a passing lack of disk space that has outlasted the retries, as during a snapshot.
bool MayStillDelete(const ExecuteRequest& request, const absl::Status& error) {
  return request.access() == internal::v1::REDIS_ACCESS_STORE &&
         (IsOutOfSpace(error) ||
          DetailOf(error).value_or(kv::v1::ErrorDetail()).field() == kDiskQuota);
}

}  // namespace

RequestLane::RequestLane(Parts parts)
    : parts_(std::move(parts)), requester_(parts_.port, parts_.loop, parts_.client) {}

void RequestLane::Add(internal::v1::RedisCommand& command, Item item, bool linearizable) {
  if (linearizable) {
    request_.mutable_header()->set_read_mode(kv::v1::READ_MODE_LINEARIZABLE);
  }
  request_.add_commands()->Swap(&command);
  items_.push_back(item);
}

void RequestLane::Advance() {
  if (in_flight_) {
    return;
  }
  if (const std::string_view reply = is_blocked() ? blocked_->LastReply() : ""; !reply.empty()) {
    request_.mutable_commands()->DeleteSubrange(0, 1);
    request_.clear_cursor();
    blocked_ = nullptr;
    Complete(reply, 1);
  }
  if (!items_.empty() && (!is_blocked() || blocked_->IsAttemptDue())) {
    SendRequest();
  }
}

void RequestLane::Stop() {
  requester_.StopRetrying();
  if (!in_flight_ && !items_.empty() && !is_blocked()) {
    Fail(NodeStoppingError(/*maybe_done=*/false), !request_.cursor().empty());
  }
}

void RequestLane::EndInput() {
  if (in_flight_ && items_.front().may_block) {
    requester_.GiveUp();
  }
}

void RequestLane::Unblock(bool with_error) {
  if (is_blocked()) {
    blocked_->End(with_error);
  }
}

std::span<const RequestLane::Item> RequestLane::ItemsInWindow() const {
  return std::span(items_).first(std::min(window_, items_.size()));
}

void RequestLane::SendRequest() {
  in_flight_ = true;
  window_ = std::min(window_, kRequestCommandsMax);
  request_.set_resp3(parts_.client->resp3);
  const std::span<const Item> sent = ItemsInWindow();
  request_.set_access(std::ranges::max_element(sent, {}, &Item::access)->access);
  if (std::ranges::any_of(sent, &Item::may_block)) {
    if (blocked_ == nullptr) {
      blocked_ =
          std::make_unique<BlockedCommand>(parts_.port, parts_.client, requester_.Remote([this] {
            if (blocked_ != nullptr) {
              blocked_->Wake();
              parts_.listener->OnProgress();
            }
          }));
    }
    *request_.mutable_waiter() = blocked_->BeginAttempt();
    if (sent.size() == 1 && !blocked_->knows_timeout()) {
      if (const auto timeout_ms = redis::PopTimeoutMsOf(request_.commands(0))) {
        blocked_->StartTimeout(*timeout_ms);
      }
    }
  }
  ExecuteRequest request = std::exchange(request_, {});
  auto& rest = *request_.mutable_commands();
  while (request.commands_size() > std::ssize(sent)) {
    rest.AddAllocated(request.mutable_commands()->ReleaseLast());
  }
  std::reverse(rest.pointer_begin(), rest.pointer_end());
  StartTimeout();
  Execute(std::move(request));
}

void RequestLane::PutBack(const ExecuteRequest& request, uint32_t first) {
  *request_.mutable_header() = request.header();
  auto& waiting = *request_.mutable_commands();
  const int unsent = waiting.size();
  waiting.Add(request.commands().begin() + first, request.commands().end());
  std::rotate(waiting.pointer_begin(), waiting.pointer_begin() + unsent, waiting.pointer_end());
}

void RequestLane::Execute(ExecuteRequest request) {
  const bool writes = request.access() != REDIS_ACCESS_READ;
  requester_.Send(std::move(request), writes, std::bind_front(&RequestLane::OnExecuted, this));
}

void RequestLane::StartTimeout() {
  requester_.StartTimeout(blocked_ != nullptr ? blocked_->AttemptTimeMax() : Duration::max());
}

// Some idle workers exit on any error. So a pop that finds no leader blocks until its timeout.
void RequestLane::WaitOutOutage() {
  if (blocked_ != nullptr && blocked_->knows_timeout() && !requester_.stopped()) {
    blocked_->Wait();
    StartTimeout();
  }
}

// The service may still read `request`, so what is sent again is a copy.
void RequestLane::OnExecuted(const ExecuteRequest& request,
                             absl::StatusOr<ExecuteResponse> response) {
  if (response.ok() && (response->answered() > std::min(window_, items_.size()) ||
                        (response->answered() == 0 && response->cursor().empty()) ||
                        (response->has_blocks_ms() && !request.has_waiter()))) {
    response = absl::InternalError("the leader's response does not match the request");
  }
  const absl::Status& error = response.status();
  const bool reads = request.access() == REDIS_ACCESS_READ;
  const bool half_done = !request.cursor().empty() && !is_blocked();
  if (!response.ok() && IsTransient(error) && !half_done && !requester_.MayRetry(error)) {
    WaitOutOutage();
  }
  if (response.ok()) {
    TakeResponse(request, *response);
  } else if (!reads && OutcomeOf(error) != kv::v1::OUTCOME_NOT_DONE) {
    Fail(error, /*half_done=*/false);  // the node has retried as long as that was safe
  } else if (is_blocked() &&
             (requester_.stopped() || (IsTransient(error) && !blocked_->LastReply().empty()))) {
    PutBack(request, 0);  // the session closes without a reply, or the command times out
  } else if (requester_.MayRetry(error) || (is_blocked() && IsTransient(error))) {
    requester_.RetryLater(error, [this, again = request]() mutable { Execute(std::move(again)); });
    return;
  } else if (IsOutOfSpace(error) && request.access() == internal::v1::REDIS_ACCESS_WRITE &&
             request.commands_size() > 1) {
    // A DEL must not fail because an EXPIRE beside it does not fit.
    PutBack(request, 0);
    window_ = static_cast<size_t>(request.commands_size()) / 2;
  } else if (!reads && !half_done &&
             (IsOutOfSpace(error) || MayStillDelete(request, error) ||
              ReasonOf(error) == kv::v1::REASON_NO_GRANT)) {
    ExecuteRequest lesser = request;
    lesser.set_access(MayStillDelete(request, error) ? internal::v1::REDIS_ACCESS_WRITE
                                                     : REDIS_ACCESS_READ);
    // TRYAGAIN would promise that the later commands fail too.
    lesser.set_refusal(MayStillDelete(request, error)
                           ? OutOfSpaceError(error)
                           : NotDoneError(error, parts_.client->keyspace));
    StartTimeout();
    Execute(std::move(lesser));
    return;
  } else {
    Fail(error, half_done);
  }
  in_flight_ = false;
  // The leader may have answered only a part. A FLUSHDB that has begun may finish.
  if (requester_.stopped() && request_.cursor().empty() && walked_.empty()) {
    Stop();
  }
  parts_.listener->OnProgress();
}

void RequestLane::TakeResponse(const ExecuteRequest& request, const ExecuteResponse& response) {
  // A command that walks slots is the last of its request, and the others are its earlier parts_.
  const uint32_t finished = response.answered() - (response.next_slot() != 0 ? 1 : 0);
  std::string_view replies = response.replies();
  if (response.next_slot() != 0) {
    for (uint32_t i = 0; i < finished; ++i) {
      Complete(TakeReply(&replies), 1);
    }
    walked_.Add(replies);
  } else if (finished > 0) {
    parts_.listener->OnWatched(response.watched());
    Complete(replies, finished);
  }
  if (items_.empty()) {
    return;
  }
  PutBack(request, finished);
  // A command that has begun goes on alone, so that no refusal of a later one can affect it.
  window_ = response.cursor().empty() ? std::max<size_t>(size_t{2} * finished, kWindowMin) : 1;
  request_.set_cursor(response.cursor());
  if (response.next_slot() != 0) {
    request_.mutable_commands(0)->set_slot(response.next_slot());
  } else if (response.has_blocks_ms()) {
    blocked_->StartTimeout(response.blocks_ms());
    requester_.PostAt(blocked_->Wait(), [this] { parts_.listener->OnProgress(); });
  }
}

void RequestLane::Complete(std::string_view replies, size_t count) {
  if (count == items_.size()) {
    blocked_ = nullptr;
  } else if (blocked_ != nullptr) {
    blocked_->Restart();
  }
  for (size_t i = 0; i < count; ++i) {
    const std::string_view reply = i + 1 == count ? replies : TakeReply(&replies);
    if (walked_.empty()) {
      parts_.take_reply(items_[i].place, reply);
    } else {
      walked_.Add(reply);
      parts_.take_reply(items_[i].place, walked_.Take(items_[i].access != REDIS_ACCESS_READ));
    }
  }
  items_.erase(items_.begin(), items_.begin() + static_cast<ptrdiff_t>(count));
  if (items_.empty()) {
    items_.shrink_to_fit();
    request_.clear_header();
    window_ = SIZE_MAX;
  }
}

void RequestLane::Fail(const absl::Status& error, bool half_done) {
  const bool maybe_done = half_done || OutcomeOf(error) != kv::v1::OUTCOME_NOT_DONE;
  const std::span<const Item> sent = ItemsInWindow();
  const auto writes = [](const Item& item) { return item.access != REDIS_ACCESS_READ; };
  const bool any_unknown = maybe_done && std::ranges::any_of(sent, writes);
  const std::string not_done = any_unknown ? std::string(kPipelineFailedError)
                                           : NotDoneError(error, parts_.client->keyspace);
  std::string replies;
  for (size_t i = 0; i < items_.size(); ++i) {
    const bool unknown = maybe_done && i < sent.size() && writes(items_[i]);
    replies += EncodeError(unknown ? UnknownOutcomeError(error) : not_done);
  }
  ExecuteRequest().Swap(&request_);
  Complete(replies, items_.size());
  parts_.listener->OnFailure(any_unknown, not_done);
}

}  // namespace quorate::resp
