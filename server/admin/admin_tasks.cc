// The admin API: what is under way, why replicas are where they are, recovery of the cluster state.
#include <utility>

#include "proto/error_detail.h"
#include "server/admin/admin_service.h"
#include "server/admin/balance_status.h"
#include "server/admin/what_if.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

namespace quorate {

template <class Response, class Answer>
void NodeAdminService::AnswerFromReport(const CallContext& call, Reply<Response> reply,
                                        Answer answer) {
  if (absl::Status status = changes_.ViewOfLeader().status(); !status.ok()) {
    reply(std::move(status));
    return;
  }
  const MonotonicTime now = context_->clock->Now();
  // Use a timer, because that also fires when the node stops.
  context_->control->PostAt(now, [this, deadline = DeadlineOf(call, 0, now),
                                  answer = std::move(answer), reply = std::move(reply)]() mutable {
    if (context_->clock->Now() >= deadline) {
      reply(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                      "the deadline passed while the request was queued"));
    } else if (const auto report = parts_.membership->LatestReport()) {
      reply(answer(report));
    } else {
      reply(MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                      "the meta group has no leader that has surveyed the cluster yet"));
    }
  });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::ListTasksRequest& /*request*/,
                              Reply<kv::v1::ListTasksResponse> reply) {
  AnswerFromReport(call, std::move(reply),
                   [this](const auto& report) { return parts_.tasks->List(report); });
}

void NodeAdminService::Handle(const CallContext& call,
                              const kv::v1::ExplainPartitionRequest& request,
                              Reply<kv::v1::ExplainPartitionResponse> reply) {
  const auto view = changes_.ViewOfLeader();
  const auto placement = view.ok()
                             ? RequirePartition(**view, request.keyspace(), request.partition())
                             : absl::StatusOr<kv::v1::PartitionPlacement>(view.status());
  if (!placement.ok()) {
    reply(placement.status());
    return;
  }
  AnswerFromReport(call, std::move(reply),
                   [this, asked_on = *view, group_id = placement->group_id()](const auto& report) {
                     return parts_.tasks->Explain(report, asked_on, group_id);
                   });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::GetBalanceRequest& /*request*/,
                              Reply<kv::v1::GetBalanceResponse> reply) {
  AnswerFromReport(call, std::move(reply), [this](const auto& report) {
    return BalanceStatusOf(context_->view->Get()->state(), report->observed);
  });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::WhatIfRequest& request,
                              Reply<kv::v1::WhatIfResponse> reply) {
  AnswerFromReport(call, std::move(reply), [this, request](const auto& report) {
    return WhatIf(context_->view->Get()->state(), report->observed, request);
  });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::RecoverClusterRequest& request,
                              Reply<kv::v1::RecoverClusterResponse> reply) {
  parts_.membership->Recover(
      request, DeadlineOf(call, 0, context_->clock->Now()) - kChangeAnswerMargin, std::move(reply));
}

}  // namespace quorate
