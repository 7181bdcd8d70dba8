// NodeAdminService: repair and conflicts in quorum keyspaces.
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/admin/admin_service.h"
#include "server/admin/observed_answers.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/routing.h"

namespace quorate {
namespace {

// An empty name means all quorum keyspaces.
absl::Status CheckHasOwners(const ClusterView& view, const std::string& name) {
  if (name.empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto keyspace, RequireKeyspace(view, name));
  return IsQuorum(*keyspace)
             ? absl::OkStatus()
             : InvalidField("keyspace",
                            fmt::format("{} has replication = raft, whose log keeps replicas in "
                                        "sync; kvctl partition list {} --checksum compares "
                                        "them",
                                        name, name));
}

}  // namespace

void NodeAdminService::Handle(const CallContext& /*call*/, const kv::v1::RunRepairRequest& request,
                              Reply<kv::v1::RunRepairResponse> reply) {
  const auto view = context_->view->Served();
  const absl::Status status =
      view.ok() ? CheckHasOwners(**view, request.keyspace()) : view.status();
  if (!status.ok()) {
    reply(status);
    return;
  }
  parts_.repair->RunNow(request.keyspace(), [reply = std::move(reply)](uint32_t due) mutable {
    kv::v1::RunRepairResponse response;
    response.set_due(due);
    reply(std::move(response));
  });
}

void NodeAdminService::Handle(const CallContext& /*call*/,
                              const kv::v1::GetRepairStatusRequest& request,
                              Reply<kv::v1::GetRepairStatusResponse> reply) {
  const auto view = context_->view->Served();
  const absl::Status status =
      view.ok() ? CheckHasOwners(**view, request.keyspace()) : view.status();
  if (!status.ok()) {
    reply(status);
    return;
  }
  parts_.repair->ListProgress(request.keyspace(),
                              [reply = std::move(reply)](RepairScheduler::Progress all) mutable {
                                kv::v1::GetRepairStatusResponse response;
                                for (kv::v1::RepairProgress& progress : all) {
                                  *response.add_progress() = std::move(progress);
                                }
                                reply(std::move(response));
                              });
}

void NodeAdminService::Handle(const CallContext& /*call*/,
                              const kv::v1::ListConflictsRequest& request,
                              Reply<kv::v1::ListConflictsResponse> reply) {
  const auto view = context_->view->Served();
  reply(view.ok() ? ConflictsAnswerOf(**view, request, *parts_.conflicts, context_->clock->Now())
                  : view.status());
}

}  // namespace quorate
