#ifndef SERVER_ADMIN_ADMIN_SERVICE_H_
#define SERVER_ADMIN_ADMIN_SERVICE_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/admin/admin_change.h"
#include "server/admin/replica_sizer.h"
#include "server/admin/task_monitor.h"
#include "server/cluster/membership.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/readiness.h"
#include "server/entry/admin_interface.h"
#include "server/entry/services.h"
#include "server/jobs/backup/backups.h"
#include "server/maintenance/consistency_checker.h"
#include "server/maintenance/hinted_handoff.h"
#include "server/maintenance/policy_changer.h"
#include "server/maintenance/repair_scheduler.h"
#include "server/quorum/conflict_log.h"
#include "server/runtime/metrics.h"
#include "server/service/guard/guard.h"
#include "server/service/load_tracker.h"
#include "server/service/service_context.h"

namespace quorate {

// Serves the admin API. The node owns it. See services.h for threads and replies.
class NodeAdminService final : public AdminService {
 public:
  // These must outlive the service.
  struct Parts {
    const ServiceContext* context;
    Membership* membership;
    const MetaClient* meta;
    const std::atomic<uint64_t>* applied_epoch;  // MetaGroup's
    const PeerMessenger* messenger;
    const Liveness* liveness;
    const Readiness* readiness;
    RepairScheduler* repair;
    const HintedHandoff* hints;
    PolicyChanger* policies;
    const ConsistencyChecker* data_checks;
    const ConflictLog* conflicts;
    TaskMonitor* tasks;
    Backups* backups;
    const LoadTracker* load;
    const Guard* guard;
    AuthorizedWrites* authorized_writes;
    const DataStore* data = nullptr;
    Executor* background = nullptr;
    std::vector<kv::v1::NodeSetting> settings{};
    uint32_t default_replicas = 0;  // NodeOptions'
    std::string version;
    MonotonicTime started;
    const MetricsRegistry* metrics;
  };

  explicit NodeAdminService(Parts parts) : parts_(std::move(parts)), context_(parts_.context) {}

  void Dispatch(const CallContext& call, const AdminRpc& rpc) override;

 private:
  // Returns the time of day that most nodes agree on, or 0. The client then uses its own clock.
  [[nodiscard]] uint64_t AgreedWallMicros() const;
  using View = std::shared_ptr<const ClusterView>;

  MethodHandler<kv::v1::InitRequest> Handle;
  MethodHandler<kv::v1::GetClusterStateRequest> Handle;
  MethodHandler<kv::v1::GetNodeStatusRequest> Handle;
  MethodHandler<kv::v1::CreateKeyspaceRequest> Handle;
  MethodHandler<kv::v1::AlterKeyspaceRequest> Handle;
  MethodHandler<kv::v1::DropKeyspaceRequest> Handle;
  MethodHandler<kv::v1::PurgeKeyspaceRequest> Handle;
  MethodHandler<kv::v1::ListReplicasRequest> Handle;
  MethodHandler<kv::v1::MovePartitionRequest> Handle;
  MethodHandler<kv::v1::RecoverPartitionRequest> Handle;
  MethodHandler<kv::v1::TransferLeaderRequest> Handle;
  MethodHandler<kv::v1::DrainNodeRequest> Handle;
  MethodHandler<kv::v1::RunRepairRequest> Handle;
  MethodHandler<kv::v1::GetRepairStatusRequest> Handle;
  MethodHandler<kv::v1::ListConflictsRequest> Handle;
  MethodHandler<kv::v1::ListTasksRequest> Handle;
  MethodHandler<kv::v1::ExplainPartitionRequest> Handle;
  MethodHandler<kv::v1::RecoverClusterRequest> Handle;
  MethodHandler<kv::v1::GetAccessRequest> Handle;
  MethodHandler<kv::v1::ChangeAccessRequest> Handle;
  MethodHandler<kv::v1::ChangeSettingsRequest> Handle;
  MethodHandler<kv::v1::GetBalanceRequest> Handle;
  MethodHandler<kv::v1::UnpinPartitionRequest> Handle;
  MethodHandler<kv::v1::ResizeKeyspaceRequest> Handle;
  MethodHandler<kv::v1::RepartitionKeyspaceRequest> Handle;
  MethodHandler<kv::v1::WhatIfRequest> Handle;
  MethodHandler<kv::v1::UndropKeyspaceRequest> Handle;
  MethodHandler<kv::v1::RegisterBackupRequest> Handle;
  MethodHandler<kv::v1::ReadRecordsRequest> Handle;
  MethodHandler<kv::v1::TakeSnapshotRequest> Handle;
  MethodHandler<kv::v1::ExportAccessRequest> Handle;
  MethodHandler<kv::v1::BeginRestoreRequest> Handle;
  MethodHandler<kv::v1::LoadRecordsRequest> Handle;
  MethodHandler<kv::v1::FinishRestoreRequest> Handle;
  MethodHandler<kv::v1::GetLoadRequest> Handle;
  MethodHandler<kv::v1::GetSamplesRequest> Handle;

  // Returns a change that must end in time for the call's reply.
  [[nodiscard]] std::shared_ptr<AdminChange> NewChange(const CallContext& call, bool dry_run) const;
  // The guard judges only the first of a request's names. This needs admin on each.
  [[nodiscard]] absl::Status CheckAdminOfAll(
      const CallContext& call, const google::protobuf::RepeatedPtrField<std::string>& names) const;

  // Replies with `answer(report)`, which runs on the meta leader's control loop.
  template <class Response, class Answer>
  void AnswerFromReport(const CallContext& call, Reply<Response> reply, Answer answer);
  // Runs a change to one partition. `plan` receives the view and the partition's placement.
  template <class Request, class Response, class Plan>
  void RunPartitionChange(const CallContext& call, const Request& request, Reply<Response> reply,
                          Plan plan);
  [[nodiscard]] NodeObservations ObserveNodes(const ClusterView& view) const;
  [[nodiscard]] bool Has(const CallContext& call, const ClusterView& view, kv::v1::Right right,
                         const std::string& keyspace) const;
  // Returns the nodes that do not enforce this access epoch yet.
  [[nodiscard]] kv::v1::NodesBehind NodesBehind(uint64_t access_epoch) const;
  void AwaitEnforced(uint64_t access_epoch, MonotonicTime deadline,
                     kv::v1::ChangeAccessResponse response,
                     Reply<kv::v1::ChangeAccessResponse> reply);

  const Parts parts_;
  const ServiceContext* const context_;
  ReplicaSizer sizer_{context_->clock, parts_.background, parts_.data};
  AdminChanges changes_{context_, parts_.meta, parts_.applied_epoch};
};

// Scripts are trusted code, so a policy that has them on needs admin on "*".
[[nodiscard]] absl::Status CheckScriptUse(const NodeAdminService::Parts& parts,
                                          const CallContext& call,
                                          const kv::v1::KeyspacePolicy& policy);

}  // namespace quorate

#endif  // SERVER_ADMIN_ADMIN_SERVICE_H_
