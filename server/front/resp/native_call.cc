#include "server/front/resp/native_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "proto/error_detail.h"
#include "proto/session_token.h"
#include "server/entry/admission.h"
#include "server/redis/command.h"

namespace quorate::resp {

NativeCall::NativeCall(const Parts& parts, NativeCommand command, Callback<std::string> done)
    : parts_(parts), command_(std::move(command)), done_(std::move(done)) {
  if (command_.answer == NativeCommand::Answer::kValues) {
    redis::ReplyWriter(&reply_, parts_.client->resp3).Array(command_.keys.size());
  }
  BeginSteps();
}

NativeCall::~NativeCall() {
  parts_.port->metrics().output_bytes.Add(-static_cast<int64_t>(value_bytes_));
}

bool NativeCall::KeyspaceDeduplicates() const {
  const auto view = parts_.port->options().view();
  const auto* const keyspace = view == nullptr ? nullptr : view->keyspace(parts_.client->keyspace);
  return keyspace != nullptr && keyspace->policy().replication() != kv::v1::REPLICATION_QUORUM &&
         keyspace->copy().to().replication() != kv::v1::REPLICATION_QUORUM;
}

bool NativeCall::IsSafeToRepeat() const {
  return std::ranges::all_of(steps_, [this](const Step& step) {
    return step.done || !step.unknown || (step.id && KeyspaceDeduplicates());
  });
}

void NativeCall::BeginSteps() {
  constexpr size_t kConcurrentKeys = 16;
  const bool has_ids = writes() && KeyspaceDeduplicates();
  steps_.clear();
  while (steps_.size() < kConcurrentKeys && next_key_ < command_.keys.size()) {
    steps_.push_back({.key = std::move(command_.keys[next_key_++]),
                      .id = has_ids ? std::optional(parts_.port->NewRequestId()) : std::nullopt});
  }
  parts_.requester->StartTimeout();
  SendSteps();
}

template <class Request>
void NativeCall::Send(Step* step) {
  Request request;
  request.set_key(step->key);
  if (step->id) {
    *request.mutable_header()->mutable_request_id() = *step->id;
  }
  if (parts_.token != nullptr) {
    *request.mutable_header()->mutable_session_token() = *parts_.token;
  }
  if constexpr (std::is_same_v<Request, kv::v1::PutRequest>) {
    request.set_value(command_.value);
    if (command_.condition) {
      *request.mutable_condition() = *command_.condition;
    }
  } else if constexpr (std::is_same_v<Request, kv::v1::IncrementRequest>) {
    request.set_delta(command_.delta);
  }
  if constexpr (requires { request.ttl_ms(); }) {
    if (command_.ttl_ms) {
      request.set_ttl_ms(*command_.ttl_ms);
    }
  }
  ++unanswered_;
  auto done = [this, step](const Request&, absl::StatusOr<ResponseOf<Request>> response) {
    if (response.ok()) {
      step->done = step->found = true;
      wrote_ = writes();
      Remember(response->header().session_token());
      if constexpr (std::is_same_v<Request, kv::v1::GetRequest>) {
        OnValue(step, *response);
      } else if constexpr (std::is_same_v<Request, kv::v1::DeleteRequest>) {
        step->found = response->existed();
      } else if constexpr (std::is_same_v<Request, kv::v1::IncrementRequest>) {
        step->number = response->value();
      }
    } else {
      OnError(step, response.status());
    }
    if (--unanswered_ == 0) {
      EndSteps();
    }
  };
  parts_.requester->Send(std::move(request), writes(), done);
}

void NativeCall::SendSteps() {
  error_ = absl::OkStatus();
  for (Step& step : steps_) {
    if (step.done) {
      continue;
    }
    switch (command_.call) {
      case NativeCommand::Call::kGet:
        Send<kv::v1::GetRequest>(&step);
        break;
      case NativeCommand::Call::kPut:
        Send<kv::v1::PutRequest>(&step);
        break;
      case NativeCommand::Call::kDelete:
        Send<kv::v1::DeleteRequest>(&step);
        break;
      case NativeCommand::Call::kIncrement:
        Send<kv::v1::IncrementRequest>(&step);
        break;
      case NativeCommand::Call::kTouch:
        Send<kv::v1::TouchRequest>(&step);
        break;
    }
  }
}

void NativeCall::OnValue(Step* step, kv::v1::GetResponse& response) {
  using enum NativeCommand::Answer;
  const size_t bytes = response.value().size();
  if (command_.answer != kValue && command_.answer != kValues) {
    step->number = static_cast<int64_t>(command_.answer == kLength ? bytes : response.ttl_ms());
  } else if (value_bytes_ + bytes > redis::kReplyBytesMax) {
    error_ = MakeError(kv::v1::REASON_ANSWER_TOO_LARGE, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("the reply exceeds {} bytes", redis::kReplyBytesMax));
  } else {
    value_bytes_ += bytes;
    parts_.port->metrics().output_bytes.Add(static_cast<int64_t>(bytes));
    step->value = std::move(*response.mutable_value());
  }
}

void NativeCall::OnError(Step* step, const absl::Status& error) {
  const kv::v1::ErrorDetail detail = DetailOf(error).value_or(kv::v1::ErrorDetail());
  Remember(detail.session_token());
  // No attempt was applied, so a new id is safe.
  if (detail.reason() == kv::v1::REASON_REQUEST_ID_EXPIRED && !step->unknown) {
    step->id = parts_.port->NewRequestId();
    if (error_.ok()) {
      error_ = RefusalToRetry(kv::v1::REASON_QUEUE_FULL, 1, "the request id was too old");
    }
    return;
  }
  switch (detail.reason()) {
    case kv::v1::REASON_KEY_NOT_FOUND:
    case kv::v1::REASON_CONDITION_FALSE:
      step->done = true;
      return;
    case kv::v1::REASON_NOT_A_NUMBER:
    case kv::v1::REASON_NUMBER_OVERFLOW:
      step->unknown = false;  // this is the result of all attempts
      break;
    case kv::v1::REASON_TOKEN_OF_OLDER_ERA:
      if (parts_.token != nullptr) {
        parts_.token->Clear();  // the client learns of the loss once, and then has a new session
      }
      break;
    default:
      step->unknown |= writes() && detail.outcome() != kv::v1::OUTCOME_NOT_DONE;
  }
  if (error_.ok() || !parts_.requester->MayRetry(error)) {
    error_ = error;
  }
}

void NativeCall::Remember(const kv::v1::SessionToken& token) const {
  if (parts_.token != nullptr) {
    for (const kv::v1::SessionTokenEntry& entry : token.entries()) {
      AddSeen(entry, parts_.token);
    }
  }
}

void NativeCall::EndSteps() {
  if (!error_.ok()) {
    parts_.requester->MayRetry(error_)
        ? parts_.requester->RetryLater(error_, [this] { IsSafeToRepeat() ? SendSteps() : Fail(); })
        : Fail();
    return;
  }
  for (const Step& step : steps_) {
    WriteReply(step);
  }
  if (next_key_ < command_.keys.size()) {
    BeginSteps();
    return;
  }
  if (command_.answer == NativeCommand::Answer::kCount) {
    redis::ReplyWriter(&reply_, parts_.client->resp3).Integer(count_);
  }
  std::exchange(done_, nullptr)(std::move(reply_));
}

void NativeCall::WriteReply(const Step& step) {
  using enum NativeCommand::Answer;
  redis::ReplyWriter reply(&reply_, parts_.client->resp3);
  switch (command_.answer) {
    case kValue:
    case kValues:
      return step.found ? reply.Bulk(step.value) : reply.Null();
    case kOk:
      return step.found ? reply.Ok() : reply.Null();
    case kCount:
      count_ += step.found ? 1 : 0;
      return;
    case kSum:
    case kLength:
      return reply.Integer(step.number);
    case kType:
      return reply.Simple(step.found ? "string" : "none");
    case kSeconds:
    case kMilliseconds:
      return reply.Integer(!step.found                   ? -2
                           : step.number == 0            ? -1
                           : command_.answer == kSeconds ? (step.number + 500) / 1000
                                                         : step.number);
  }
}

void NativeCall::Fail() {
  const bool unknown = wrote_ || std::ranges::any_of(steps_, &Step::unknown);
  std::exchange(done_, nullptr)(
      unknown ? MakeError(ReasonOf(error_), kv::v1::OUTCOME_UNKNOWN, std::string(error_.message()))
              : error_);
}

}  // namespace quorate::resp
