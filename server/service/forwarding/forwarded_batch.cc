#include "server/service/forwarding/forwarded_batch.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "common/step_pump.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "server/service/batch_result.h"

namespace quorate {
namespace {

// Returns true if the partition evaluated the operation, so that no other node needs to be asked.
bool WasEvaluated(const kv::v1::BatchResult& result) {
  switch (result.error().reason()) {
    case kv::v1::REASON_KEY_NOT_FOUND:
    case kv::v1::REASON_CONDITION_FALSE:
    case kv::v1::REASON_NOT_A_NUMBER:
    case kv::v1::REASON_NUMBER_OVERFLOW:
    case kv::v1::REASON_REQUEST_ID_EXPIRED:
      return true;
    default:
      return result.code() == 0;
  }
}

// Returns one operation's result when the whole forwarded request failed.
kv::v1::BatchResult ResultOfLost(const kv::v1::BatchOperation& operation,
                                 const absl::Status& status) {
  kv::v1::BatchResult result = RefusedResult(status);
  if (!IsWrite(operation)) {
    result.mutable_error()->set_outcome(kv::v1::OUTCOME_NOT_DONE);
  }
  return result;
}

}  // namespace

ForwardedBatch::ForwardedBatch(ForwardingContext* context, CallContext call,
                               kv::v1::BatchRequest request, kv::v1::BatchResponse response,
                               Reply<kv::v1::BatchResponse> reply)
    : context_(context),
      call_(std::move(call)),
      request_(std::move(request)),
      response_(std::move(response)),
      reply_(std::move(reply)) {}

void ForwardedBatch::Start(ForwardingContext* context, CallContext call,
                           kv::v1::BatchRequest request, kv::v1::BatchResponse response,
                           Reply<kv::v1::BatchResponse> reply) {
  const std::shared_ptr<ForwardedBatch> batch(new ForwardedBatch(
      context, std::move(call), std::move(request), std::move(response), std::move(reply)));
  batch->FindShares();
  Shares shares;
  for (Share& share : batch->shares_) {
    shares.push_back(&share);
  }
  // The extra count is for this function, in case there are no shares.
  batch->shares_left_ = shares.size() + 1;
  batch->Step(shares);
  batch->EndShare();
}

void ForwardedBatch::FindShares() {
  // nullopt marks a partition with an operation that may have been done. Later ones must not run.
  std::map<GroupId, std::optional<Share>> shares;
  const LeaderSearch search(context_->parts().clock->Now(), call_.deadline);
  for (int i = 0; i < request_.operations_size(); ++i) {
    const kv::v1::BatchResult& result = response_.results(i);
    value_bytes_ += result.value().size();
    if (WasEvaluated(result)) {
      continue;
    }
    const kv::v1::BatchOperation& operation = request_.operations(i);
    const auto destination = context_->Find(request_.header().keyspace(), KeyOf(operation));
    if (!destination) {
      return;
    }
    const absl::Status refusal = StatusIn(result);
    const auto [entry, first] = shares.try_emplace(destination->group(), Share{.search = search});
    std::optional<Share>& share = entry->second;
    if (!IsForAnotherNode(refusal)) {
      share.reset();
    } else if (share) {
      if (first) {
        share->search.Refused(destination->view->self(), refusal);
      }
      share->stages.Add(operation, i);
    }
  }
  for (auto& [group, share] : shares) {
    if (share && OpenNextStage(*share)) {
      shares_.push_back(*std::move(share));
    }
  }
}

void ForwardedBatch::Step(const Shares& shares) {
  std::map<NodeId, Shares> by_node;
  Shares pausing;
  Duration pause{};
  for (Share* share : shares) {
    const auto destination = context_->Find(request_.header().keyspace(),
                                            KeyOf(request_.operations(share->open.front())));
    if (!destination || (call_.given_up && call_.given_up->load())) {
      Refuse(*share, context_->Aborted());
      continue;
    }
    const LeaderSearch::Step step = context_->Next(*destination, &share->search);
    if (!step.ask.IsZero()) {
      by_node[step.ask].push_back(share);
    } else if (step.pause > Duration::zero()) {
      pausing.push_back(share);
      pause = std::max(pause, step.pause);
    } else {
      Refuse(*share, context_->NotFound(*destination, share->search));
    }
  }
  if (!pausing.empty()) {
    const ForwardingContext::Parts& parts = context_->parts();
    parts.control->PostAt(
        std::min(call_.deadline, parts.clock->Now() + pause),
        [self = shared_from_this(), pausing = std::move(pausing)] { self->Step(pausing); });
  }
  for (auto& [node_id, of_node] : by_node) {
    Ask(node_id, std::move(of_node));
  }
}

void ForwardedBatch::Ask(NodeId node_id, Shares shares) {
  internal::v1::ForwardedRequest forwarded = NewForwardedRequest(call_);
  kv::v1::BatchRequest& part = *forwarded.mutable_batch();
  *part.mutable_header() = request_.header();
  for (const Share* share : shares) {
    for (const int position : share->open) {
      kv::v1::BatchOperation& operation = *part.add_operations();
      operation = request_.operations(position);
      // The default sequence depends on the position, which differs in the forwarded part.
      if (IsWrite(operation) && request_.header().has_request_id()) {
        operation.set_sequence(SequenceOf(request_, position));
      }
    }
  }
  context_->parts().client->Ask(node_id, std::move(forwarded), call_.deadline,
                                [self = shared_from_this(), node_id, shares = std::move(shares)](
                                    absl::StatusOr<internal::v1::ForwardedResponse> answer) {
                                  self->OnAnswer(node_id, shares, std::move(answer));
                                });
}

void ForwardedBatch::OnAnswer(NodeId node_id, const Shares& shares,
                              absl::StatusOr<internal::v1::ForwardedResponse> answer) {
  size_t asked = 0;
  for (const Share* share : shares) {
    asked += share->open.size();
  }
  if (answer.ok() && static_cast<size_t>(answer->batch().results_size()) != asked) {
    answer = MakeError(kv::v1::REASON_INTERNAL_FAULT, kv::v1::OUTCOME_UNKNOWN,
                       "the response to a forwarded part of the batch does not match it");
  }
  Shares going_on;
  int next = 0;
  for (Share* share : shares) {
    std::vector<kv::v1::BatchResult> results;
    for (const int position : share->open) {
      results.push_back(answer.ok() ? std::move(*answer->mutable_batch()->mutable_results(next++))
                                    : ResultOfLost(request_.operations(position), answer.status()));
    }
    if (Take(node_id, *share, std::move(results))) {
      going_on.push_back(share);
    }
  }
  StepPump::Run(
      [self = shared_from_this(), going_on = std::move(going_on)] { self->Step(going_on); });
}

bool ForwardedBatch::Take(NodeId node_id, Share& share, std::vector<kv::v1::BatchResult> results) {
  std::vector<int> left;
  absl::Status refusal;
  for (size_t i = 0; i < results.size(); ++i) {
    kv::v1::BatchResult& result = results[i];
    const int position = share.open[i];
    if (result.error().reason() == kv::v1::REASON_REQUEST_ID_EXPIRED) {
      share.expired = StatusIn(result);
    }
    // A read can be taken back, a write cannot.
    if (WasEvaluated(result) &&
        (IsWrite(request_.operations(position)) || (refusal.ok() && Fits(result.value().size())))) {
      *response_.mutable_results(position) = std::move(result);
      continue;
    }
    left.push_back(position);
    if (refusal.ok() || result.error().outcome() == kv::v1::OUTCOME_UNKNOWN) {
      refusal = WasEvaluated(result) ? AnswerTooLarge() : StatusIn(result);
    }
  }
  share.open = std::move(left);
  if (IsForAnotherNode(refusal)) {
    share.search.Refused(node_id, std::move(refusal));
    return true;
  }
  refusal.Update(share.expired);
  if (!refusal.ok()) {
    Refuse(share, refusal);
    return false;
  }
  share.search = LeaderSearch(context_->parts().clock->Now(), call_.deadline, node_id);
  if (OpenNextStage(share)) {
    return true;
  }
  EndShare();
  return false;
}

bool ForwardedBatch::Fits(size_t value_bytes) {
  const size_t before = value_bytes_.fetch_add(value_bytes);
  if (value_bytes != 0 && before != 0 && before + value_bytes > kBatchBytesMax) {
    value_bytes_.fetch_sub(value_bytes);
    return false;
  }
  return true;
}

bool ForwardedBatch::OpenNextStage(Share& share) {
  const auto& stages = share.stages.stages();
  while (share.open.empty() && share.next < stages.size()) {
    share.open = stages[share.next++];
  }
  return !share.open.empty();
}

void ForwardedBatch::Refuse(Share& share, const absl::Status& status) {
  kv::v1::BatchResult result = RefusedResult(status);
  do {
    for (const int position : std::exchange(share.open, {})) {
      *response_.mutable_results(position) = result;
    }
    result = RefusedResult(NotTried(status));
  } while (OpenNextStage(share));
  EndShare();
}

void ForwardedBatch::EndShare() {
  // Also orders memory: the last share sees the results that the others wrote on other threads.
  if (shares_left_.fetch_sub(1) == 1) {
    reply_(std::move(response_));
  }
}

}  // namespace quorate
