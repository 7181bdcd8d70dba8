#include "server/service/forwarding/forwarded_call.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/step_pump.h"
#include "server/entry/admission.h"
#include "server/service/batch_plan.h"
#include "server/service/redis_routing.h"

namespace quorate {
namespace {

// Returns the primary, or nullopt if any of the keyspaces cannot be served.
std::optional<Destination> PrimaryOf(const ForwardingContext& context,
                                     const kv::v1::TransactRequest& request) {
  std::optional<Destination> found;
  for (int i = request.operations_size() - 1; i >= 0; --i) {
    const kv::v1::BatchOperation& operation = request.operations(i);
    found = context.Find(KeyspaceOf(request, operation), KeyOf(operation));
    if (!found) {
      break;
    }
  }
  return found;
}

std::optional<Destination> DestinationOf(const ForwardingContext& context,
                                         const internal::v1::ForwardedRequest& request) {
  using internal::v1::ForwardedRequest;
  const auto find = [&context](const auto& single) {
    return context.Find(single.header().keyspace(), single.key());
  };
  switch (request.request_case()) {
    case ForwardedRequest::kGet:
      return find(request.get());
    case ForwardedRequest::kPut:
      return find(request.put());
    case ForwardedRequest::kDelete:
      return find(request.delete_());
    case ForwardedRequest::kIncrement:
      return find(request.increment());
    case ForwardedRequest::kTouch:
      return find(request.touch());
    case ForwardedRequest::kBatch:
      return context.Find(request.batch().header().keyspace(),
                          KeyOf(request.batch().operations(0)));
    case ForwardedRequest::kTransact:
      return PrimaryOf(context, request.transact());
    case ForwardedRequest::kExecute:
      return context.Find(request.execute().header().keyspace(), KeyToRoute(request.execute()));
    case ForwardedRequest::kStep:
      return context.Find(GroupId(request.step().group_id()));
    case ForwardedRequest::kStuck:
    case ForwardedRequest::kMarkDeciding:
    case ForwardedRequest::kRecords:
    case ForwardedRequest::REQUEST_NOT_SET:
      break;
  }
  return std::nullopt;
}

// A wrong guess costs one refusal, which names the leader.
bool IsForAnyReplica(const internal::v1::ForwardedRequest& request,
                     const kv::v1::KeyspacePolicy& policy) {
  if (!request.has_get() && (!request.has_execute() || Writes(request))) {
    return false;
  }
  const kv::v1::ReadMode mode =
      ReadModeOf(request.has_get() ? request.get().header() : request.execute().header(), policy);
  // Not a session read: a replica that lags would hold it until its deadline.
  return mode == kv::v1::READ_MODE_ANY || mode == kv::v1::READ_MODE_BOUNDED;
}

}  // namespace

ForwardedCall::ForwardedCall(ForwardingContext* context, CallContext call,
                             internal::v1::ForwardedRequest request,
                             Callback<internal::v1::ForwardedResponse> done)
    : context_(context),
      call_(std::move(call)),
      request_(std::move(request)),
      search_(context->parts().clock->Now(), call_.deadline),
      done_(std::move(done)) {}

void ForwardedCall::Start(ForwardingContext* context, CallContext call,
                          internal::v1::ForwardedRequest request, absl::Status refusal,
                          Callback<internal::v1::ForwardedResponse> done) {
  const auto destination = DestinationOf(*context, request);
  if (!destination) {
    done(std::move(refusal));
    return;
  }
  // Where this node has no replica, it was not counted for the partition yet.
  if (absl::Status reserved = ReservePartitionShare(call.ticket, destination->group());
      !reserved.ok()) {
    done(std::move(reserved));
    return;
  }
  const std::shared_ptr<ForwardedCall> forwarded(
      new ForwardedCall(context, std::move(call), std::move(request), std::move(done)));
  forwarded->search_.Refused(destination->view->self(), std::move(refusal));
  forwarded->Step();
}

void ForwardedCall::StartRound(ForwardingContext* context, NodeId first,
                               internal::v1::ForwardedRequest request, MonotonicTime deadline,
                               Callback<internal::v1::ForwardedResponse> done) {
  CallContext call;
  call.deadline = deadline;
  const std::shared_ptr<ForwardedCall> forwarded(
      new ForwardedCall(context, std::move(call), std::move(request), std::move(done)));
  const MonotonicTime now = context->parts().clock->Now();
  forwarded->search_ = LeaderSearch(now, now, first);
  forwarded->Step();
}

void ForwardedCall::Step() {
  const auto destination = DestinationOf(*context_, request_);
  if (!destination || (call_.given_up && call_.given_up->load())) {
    done_(context_->Aborted());
    return;
  }
  const LeaderSearch::Step step = context_->Next(
      *destination, &search_, IsForAnyReplica(request_, destination->keyspace->policy()));
  const ForwardingContext::Parts& parts = context_->parts();
  if (!step.ask.IsZero()) {
    Ask(step.ask);
  } else if (step.pause > Duration::zero()) {
    parts.control->PostAt(std::min(call_.deadline, parts.clock->Now() + step.pause),
                          [self = shared_from_this()] { self->Step(); });
  } else {
    done_(context_->NotFound(*destination, search_));
  }
}

void ForwardedCall::Ask(NodeId node_id) {
  context_->parts().client->Ask(
      node_id, request_, call_.deadline,
      [self = shared_from_this(), node_id](absl::StatusOr<internal::v1::ForwardedResponse> answer) {
        if (!IsForAnotherNode(answer.status())) {
          self->done_(std::move(answer));
          return;
        }
        self->search_.Refused(node_id, answer.status());
        StepPump::Run([self] { self->Step(); });
      });
}

}  // namespace quorate
