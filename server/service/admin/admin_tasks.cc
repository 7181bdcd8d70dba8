// The admin API: what is under way, why replicas are where they are, recovery of the cluster state.
#include <utility>

#include "proto/error_detail.h"
#include "server/service/admin/admin_service.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

absl::Status NoReportYet() {
  return MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                   "the meta group has no leader that has surveyed the cluster yet");
}

}  // namespace

void NodeAdminService::Handle(const CallContext& /*call*/,
                              const kv::v1::ListTasksRequest& /*request*/,
                              Reply<kv::v1::ListTasksResponse> reply) {
  absl::Status status = changes_.ViewOfLeader().status();
  if (!status.ok()) {
    reply(std::move(status));
    return;
  }
  // Use a timer, because that also fires when the node stops.
  context_->control->PostAt(context_->clock->Now(), [this, reply = std::move(reply)]() mutable {
    if (auto tasks = parts_.tasks->List()) {
      reply(*std::move(tasks));
    } else {
      reply(NoReportYet());
    }
  });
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
  const MonotonicTime now = context_->clock->Now();
  context_->control->PostAt(
      now, [this, asked_on = *view, group_id = placement->group_id(),
            deadline = DeadlineOf(call, 0, now), reply = std::move(reply)]() mutable {
        if (context_->clock->Now() >= deadline) {
          reply(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                          "the deadline passed while the request was queued"));
        } else if (auto explained = parts_.tasks->Explain(asked_on, group_id)) {
          reply(*std::move(explained));
        } else {
          reply(NoReportYet());
        }
      });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::RecoverClusterRequest& request,
                              Reply<kv::v1::RecoverClusterResponse> reply) {
  parts_.membership->Recover(
      request, DeadlineOf(call, 0, context_->clock->Now()) - kChangeAnswerMargin, std::move(reply));
}

}  // namespace quorate
