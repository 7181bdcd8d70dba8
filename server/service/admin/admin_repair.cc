// NodeAdminService: repair and conflicts in quorum keyspaces.
#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/admin/admin_service.h"
#include "server/service/routing.h"

namespace quorate {
namespace {

constexpr size_t kConflictBytesMax = size_t{4} << 20;

// An empty name means all quorum keyspaces.
absl::Status CheckHasOwners(const ClusterView& view, const std::string& name) {
  if (name.empty()) {
    return absl::OkStatus();
  }
  const auto keyspace = RequireKeyspace(view, name);
  if (!keyspace.ok()) {
    return keyspace.status();
  }
  return IsQuorum(**keyspace)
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
  const auto keyspace = view.ok() ? RequireKeyspace(**view, request.keyspace())
                                  : absl::StatusOr<const kv::v1::Keyspace*>(view.status());
  if (!keyspace.ok()) {
    reply(keyspace.status());
    return;
  }
  const std::vector<ConflictLog::Entry> all = parts_.conflicts->List();
  kv::v1::ListConflictsResponse response;
  response.set_dropped(parts_.conflicts->dropped());
  size_t bytes = 0;
  // Start with the newest, so that the oldest are dropped if not all fit.
  for (auto entry = all.rbegin(); entry != all.rend() && bytes < kConflictBytesMax; ++entry) {
    if ((*view)->group(entry->group).keyspace != *keyspace) {
      continue;
    }
    kv::v1::LostValue& lost = *response.add_lost();
    lost.set_key(entry->lost.key());
    lost.set_version(entry->lost.version());
    lost.set_value(entry->lost.value());
    lost.set_deleted(entry->lost.deleted());
    lost.set_kept_version(entry->lost.kept_version());
    lost.set_age_ms(static_cast<uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(context_->clock->Now() - entry->when)
            .count()));
    bytes += lost.ByteSizeLong();
  }
  std::reverse(response.mutable_lost()->begin(), response.mutable_lost()->end());
  reply(std::move(response));
}

}  // namespace quorate
