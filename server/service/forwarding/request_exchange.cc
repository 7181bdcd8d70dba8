#include "server/service/forwarding/request_exchange.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "server/entry/incoming_request.h"
#include "server/entry/redis_pipeline.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/request.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using internal::v1::Envelope;
using internal::v1::ForwardedRequest;
using internal::v1::ForwardedResponse;

// How often an open call checks whether its answer can still arrive.
constexpr Duration kCheckInterval = std::chrono::milliseconds(200);
constexpr Duration kRemindInterval = std::chrono::seconds(1);
// The receiver times out this much earlier, so that its "not done" can still arrive in time.
constexpr Duration kReplyMargin = std::chrono::milliseconds(20);
// Larger replies to Redis commands that write are dropped before they can crowd out Raft.
constexpr size_t kSmallRepliesBytes = size_t{16} << 10;

// Returns "" for a node's own request.
std::string_view KeyspaceOfForwarded(const ForwardedRequest& request) {
  return std::max({KeyspaceInHeader(request.get()), KeyspaceInHeader(request.put()),
                   KeyspaceInHeader(request.delete_()), KeyspaceInHeader(request.increment()),
                   KeyspaceInHeader(request.touch()), KeyspaceInHeader(request.batch()),
                   KeyspaceInHeader(request.transact()), KeyspaceInHeader(request.execute())});
}

uint32_t TimeoutMsOf(Duration left) {
  const Duration given = left - std::min(left / 10, kReplyMargin);
  return static_cast<uint32_t>(std::min<int64_t>(
      std::chrono::ceil<std::chrono::milliseconds>(given).count(), kTimeoutMsMax));
}

}  // namespace

RequestExchange::RequestExchange(const Parts& parts)
    : parts_(parts),
      forwarded_(parts.metrics->GetCounter(
          {.name = "quorate_requests_passed_total",
           .help = "Requests, or parts of batches, forwarded to another node."})),
      unanswered_(parts.metrics->GetCounter({.name = "quorate_requests_passed_unanswered_total",
                                             .help = "Forwarded requests that got no response."})),
      rpc_(parts.clock, parts.control, parts.messenger, parts.nonce) {}

bool RequestExchange::Reaches(NodeId node_id) const {
  if (rpc_.IsLocal(node_id)) {
    return true;
  }
  const auto peer = parts_.liveness->Of(node_id);
  return peer && parts_.clock->Now() - peer->last_heard <= parts_.silence_max &&
         parts_.addresses->BootNonceOf(node_id) != 0 &&
         !parts_.messenger->LinkStateOf(node_id).broken;
}

void RequestExchange::Ask(NodeId node_id, ForwardedRequest request, MonotonicTime deadline,
                          Callback<ForwardedResponse> done) {
  const Duration left = deadline - parts_.clock->Now();
  if (left <= Duration::zero()) {
    done(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                   "the deadline passed before a node was found that serves the request"));
    return;
  }
  if (rpc_.IsLocal(node_id)) {
    CallContext call;
    call.deadline = deadline;
    Dispatch(std::move(call), request, std::move(done));
    return;
  }
  if (absl::Status status = CheckQueueTo(node_id); !status.ok()) {
    done(std::move(status));
    return;
  }
  const uint64_t receiver_nonce = parts_.addresses->BootNonceOf(node_id);
  const uint64_t number =
      rpc_.OpenUnbounded({.call = {.node_id = node_id,
                                   .receiver_nonce = receiver_nonce,
                                   .deadline = deadline,
                                   .remind_at = parts_.clock->Now() + kRemindInterval,
                                   .writes = Writes(request)},
                          .done = std::move(done)});
  ScheduleCheck(number, deadline);
  request.set_receiver_nonce(receiver_nonce);
  request.set_timeout_ms(TimeoutMsOf(left));
  forwarded_.Add();
  rpc_.Send(node_id, number, std::move(request));
}

absl::Status RequestExchange::CheckQueueTo(NodeId node_id) const {
  const size_t queued = parts_.messenger->LinkStateOf(node_id).queued_bytes;
  if (queued <= kQueuedBytesMax) {
    return absl::OkStatus();
  }
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_QUEUE_FULL);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_retry_delay_ms(kQueueFullDelayMs);
  return MakeError(detail,
                   fmt::format("the request must be forwarded, but {} bytes wait to be "
                               "sent from node {} to node {} already",
                               queued, parts_.messenger->node_id().value(), node_id.value()));
}

void RequestExchange::ScheduleCheck(uint64_t number, MonotonicTime deadline) {
  rpc_.SetTimer(number, std::min(deadline, parts_.clock->Now() + kCheckInterval),
                [this, number] { CheckCall(number); });
}

void RequestExchange::CheckCall(uint64_t number) {
  const MonotonicTime now = parts_.clock->Now();
  Forwarded call;
  const bool open = rpc_.Visit(number, [&](auto& entry) {
    call = entry.done.call;
    if (now >= call.remind_at) {
      entry.done.call.remind_at = now + kRemindInterval;
    }
  });
  if (!open) {
    return;
  }
  if (absl::Status why = WhyUnanswered(call); !why.ok()) {
    unanswered_.Add();
    rpc_.End(number, std::move(why));
    return;
  }
  ScheduleCheck(number, call.deadline);
  if (now >= call.remind_at && CheckQueueTo(call.node_id).ok()) {
    ForwardedRequest reminder;
    reminder.set_receiver_nonce(call.receiver_nonce);
    rpc_.Send(call.node_id, number, std::move(reminder));
  }
}

absl::Status RequestExchange::WhyUnanswered(const Forwarded& call) const {
  const auto error = [&call](kv::v1::Reason reason, std::string_view what) {
    return MakeError(reason, call.writes ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("the request was forwarded to node {}, and {} before it answered",
                                 call.node_id.value(), what));
  };
  if (!parts_.view->ForRouting().ok()) {
    return error(kv::v1::REASON_SHUTTING_DOWN, "this node began to stop");
  }
  if (parts_.clock->Now() >= call.deadline) {
    return error(kv::v1::REASON_DEADLINE, "the deadline passed");
  }
  if (parts_.addresses->BootNonceOf(call.node_id) != call.receiver_nonce) {
    return error(kv::v1::REASON_LEADER_LOST, "that node restarted");
  }
  return Reaches(call.node_id) ? absl::OkStatus()
                               : error(kv::v1::REASON_LEADER_LOST, "that node became unreachable");
}

void RequestExchange::Completion::operator()(absl::StatusOr<ForwardedResponse> answer) {
  if (absl::Status refused = answer.ok() ? StatusIn(*answer) : absl::OkStatus(); !refused.ok()) {
    answer = std::move(refused);
  }
  // A node that answers a reminder no longer knows whether the request was a read.
  if (!call.writes && !answer.ok() && OutcomeOf(answer.status()) == kv::v1::OUTCOME_UNKNOWN) {
    answer = MakeError(ReasonOf(answer.status()), kv::v1::OUTCOME_NOT_DONE,
                       std::string(answer.status().message()));
  }
  done(std::move(answer));
}

void RequestExchange::OnEnvelope(Envelope envelope) {
  rpc_.Receive(std::move(envelope), [this](ForwardedRequest request, const auto& call) {
    OnRequest(call.received, std::move(request));
  });
}

// A duplicate request gets no answer, because a refusal could not promise "not done".
void RequestExchange::OnRequest(const Envelope& envelope, ForwardedRequest request) {
  const NodeId sender(envelope.from_node());
  const Arrival arrival = Arrive(envelope, request);
  const auto lost = [&](kv::v1::Outcome outcome, std::string_view what) {
    Answer(sender, request.rpc_id(),
           MakeError(kv::v1::REASON_LEADER_LOST, outcome,
                     fmt::format("the request was forwarded to node {}, and {} lost on the way",
                                 parts_.messenger->node_id().value(), what)));
  };
  if (request.request_case() != ForwardedRequest::REQUEST_NOT_SET) {
    if (arrival == Arrival::kNew) {
      Serve(sender, std::move(request));
    }
  } else if (arrival == Arrival::kNew) {
    lost(kv::v1::OUTCOME_NOT_DONE, "was");
  } else if (arrival == Arrival::kAnswered) {
    lost(kv::v1::OUTCOME_UNKNOWN, "its answer was");
  }
}

RequestExchange::Arrival RequestExchange::Arrive(const Envelope& envelope,
                                                 const ForwardedRequest& request) {
  if (request.receiver_nonce() != parts_.nonce) {
    return Arrival::kOfAnotherRun;
  }
  const uint64_t number = request.rpc_id();
  const MutexLock lock(&mutex_);
  Sender& sender = senders_[NodeId(envelope.from_node())];
  if (!sender.seen.FollowBoot(envelope.boot())) {
    return Arrival::kOfAnotherRun;
  }
  if (!sender.seen.IsNew(number - envelope.nonce())) {
    return sender.serving.contains(number) ? Arrival::kBeingServed : Arrival::kAnswered;
  }
  sender.serving.insert(number);
  return Arrival::kNew;
}

// A request from another node. That node has already counted it in the request metrics.
class RequestExchange::Incoming final
    : public IncomingRequest<ForwardedRequest, ForwardedResponse> {
 public:
  Incoming(RequestExchange* exchange, NodeId sender, const EntryMethod& method,
           ForwardedRequest&& request)
      : IncomingRequest(exchange->parts_.entry, method, std::move(request)),
        exchange_(exchange),
        sender_(sender) {}

 private:
  std::string_view Keyspace() override { return KeyspaceOfForwarded(request()); }
  bool IsPipelined() override { return IsDeepPipeline(request().execute()); }
  void OnDropped() override {}  // the sender notices that this node has stopped
  void Respond(absl::StatusOr<ForwardedResponse>&& response) override {
    // Many small reads may arrive together and return more data than the queue holds.
    if (response.ok() && kind() == RequestKind::kRead) {
      if (absl::Status full = exchange_->CheckQueueTo(sender_); !full.ok()) {
        response = std::move(full);
      }
    } else if (response.ok() && response->execute().replies().size() > kSmallRepliesBytes &&
               exchange_->parts_.messenger->LinkStateOf(sender_).queued_bytes >
                   2 * kQueuedBytesMax) {
      response = MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_UNKNOWN,
                           "too many large replies are on their way from the leader");
    }
    exchange_->Answer(sender_, request().rpc_id(), std::move(response));
  }

  RequestExchange* const exchange_;
  const NodeId sender_;
};

void RequestExchange::Serve(NodeId sender, ForwardedRequest request) {
  const EntryMethod method{.kind = Writes(request) ? RequestKind::kWrite : RequestKind::kRead,
                           .bypasses_limits = BypassesLimits(request.step().command())};
  const MonotonicTime deadline =
      parts_.clock->Now() + std::chrono::milliseconds(request.timeout_ms());
  std::make_shared<Incoming>(this, sender, method, std::move(request))
      ->Enter({.deadline = deadline, .refusal = CheckQueueTo(sender)},
              std::bind_front(&RequestExchange::Dispatch, this));
}

void RequestExchange::Dispatch(CallContext call, const ForwardedRequest& request,
                               Callback<ForwardedResponse> done) {
  if (request.has_step() || request.has_stuck() || request.has_mark_deciding()) {
    transactions_->Serve(request, call.deadline, std::move(done));
  } else if (request.has_records()) {
    records_->Serve(request, call.deadline, std::move(done));
  } else {
    ServeForwarded(parts_.here, std::move(call), request, std::move(done));
  }
}

void RequestExchange::Answer(NodeId sender, uint64_t number,
                             absl::StatusOr<ForwardedResponse> answer) {
  ForwardedResponse refusal;
  if (!answer.ok()) {
    PutStatus(answer.status(), &refusal);
  }
  rpc_.Reply(sender, number, std::move(answer.ok() ? *answer : refusal));
  // Erase after sending, so that no answer to a reminder overtakes this one.
  const MutexLock lock(&mutex_);
  senders_[sender].serving.erase(number);
}

}  // namespace quorate
