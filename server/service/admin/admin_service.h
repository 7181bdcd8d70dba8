// The admin API on one node.
#ifndef SERVER_SERVICE_ADMIN_ADMIN_SERVICE_H_
#define SERVER_SERVICE_ADMIN_ADMIN_SERVICE_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/cluster/membership.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/readiness.h"
#include "server/cluster/state/reconciler.h"
#include "server/maintenance/consistency_checker.h"
#include "server/maintenance/hinted_handoff.h"
#include "server/maintenance/policy_changer.h"
#include "server/maintenance/repair_scheduler.h"
#include "server/quorum/conflict_log.h"
#include "server/runtime/metrics.h"
#include "server/service/admin/admin_change.h"
#include "server/service/admin/replica_sizer.h"
#include "server/service/admin/task_monitor.h"
#include "server/service/admin_interface.h"
#include "server/service/guard/guard.h"
#include "server/service/service_context.h"
#include "server/service/services.h"

namespace quorate {

// Owned by the node. Threads and replies as in services.h.
class NodeAdminService final : public AdminService {
 public:
  // All outlive it.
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
    const Guard* guard;
    AuthorizedWrites* authorized_writes;
    const DataStore* data = nullptr;
    Executor* background = nullptr;
    std::vector<kv::v1::NodeSetting> settings{};
    std::string version;
    MonotonicTime started;
    const MetricsRegistry* metrics;
  };

  explicit NodeAdminService(Parts parts) : parts_(std::move(parts)), context_(parts_.context) {}

  void Init(const CallContext& call, const kv::v1::InitRequest& request,
            Reply<kv::v1::InitResponse> reply) override;
  void GetClusterState(const CallContext& call, const kv::v1::GetClusterStateRequest& request,
                       Reply<kv::v1::GetClusterStateResponse> reply) override;
  void GetNodeStatus(const CallContext& call, const kv::v1::GetNodeStatusRequest& request,
                     Reply<kv::v1::GetNodeStatusResponse> reply) override;
  void CreateKeyspace(const CallContext& call, const kv::v1::CreateKeyspaceRequest& request,
                      Reply<kv::v1::CreateKeyspaceResponse> reply) override;
  void AlterKeyspace(const CallContext& call, const kv::v1::AlterKeyspaceRequest& request,
                     Reply<kv::v1::AlterKeyspaceResponse> reply) override;
  void DropKeyspace(const CallContext& call, const kv::v1::DropKeyspaceRequest& request,
                    Reply<kv::v1::DropKeyspaceResponse> reply) override;
  void ListReplicas(const CallContext& call, const kv::v1::ListReplicasRequest& request,
                    Reply<kv::v1::ListReplicasResponse> reply) override;
  void MovePartition(const CallContext& call, const kv::v1::MovePartitionRequest& request,
                     Reply<kv::v1::MovePartitionResponse> reply) override;
  void RecoverPartition(const CallContext& call, const kv::v1::RecoverPartitionRequest& request,
                        Reply<kv::v1::RecoverPartitionResponse> reply) override;
  void TransferLeader(const CallContext& call, const kv::v1::TransferLeaderRequest& request,
                      Reply<kv::v1::TransferLeaderResponse> reply) override;
  void DrainNode(const CallContext& call, const kv::v1::DrainNodeRequest& request,
                 Reply<kv::v1::DrainNodeResponse> reply) override;
  void RunRepair(const CallContext& call, const kv::v1::RunRepairRequest& request,
                 Reply<kv::v1::RunRepairResponse> reply) override;
  void GetRepairStatus(const CallContext& call, const kv::v1::GetRepairStatusRequest& request,
                       Reply<kv::v1::GetRepairStatusResponse> reply) override;
  void ListConflicts(const CallContext& call, const kv::v1::ListConflictsRequest& request,
                     Reply<kv::v1::ListConflictsResponse> reply) override;
  void ListTasks(const CallContext& call, const kv::v1::ListTasksRequest& request,
                 Reply<kv::v1::ListTasksResponse> reply) override;
  void ExplainPartition(const CallContext& call, const kv::v1::ExplainPartitionRequest& request,
                        Reply<kv::v1::ExplainPartitionResponse> reply) override;
  void RecoverCluster(const CallContext& call, const kv::v1::RecoverClusterRequest& request,
                      Reply<kv::v1::RecoverClusterResponse> reply) override;
  void GetAccess(const CallContext& call, const kv::v1::GetAccessRequest& request,
                 Reply<kv::v1::GetAccessResponse> reply) override;
  void ChangeAccess(const CallContext& call, const kv::v1::ChangeAccessRequest& request,
                    Reply<kv::v1::ChangeAccessResponse> reply) override;

 private:
  using View = std::shared_ptr<const ClusterView>;

  // Of one partition: `plan` gets the view and the partition's placement.
  template <class Request, class Response, class Plan>
  void RunPartitionChange(const CallContext& call, const Request& request, Reply<Response> reply,
                          Plan plan);
  [[nodiscard]] NodeSights SightsOf(const ClusterView& view) const;
  [[nodiscard]] bool Has(const CallContext& call, const ClusterView& view, kv::v1::Right right,
                         const std::string& keyspace) const;
  // Where the access of that epoch does not hold yet.
  [[nodiscard]] kv::v1::NodesBehind NodesBehind(uint64_t access_epoch) const;
  void AwaitHeld(uint64_t access_epoch, MonotonicTime deadline,
                 kv::v1::ChangeAccessResponse response, Reply<kv::v1::ChangeAccessResponse> reply);

  const Parts parts_;
  const ServiceContext* const context_;
  ReplicaSizer sizer_{context_->clock, parts_.background, parts_.data};
  AdminChanges changes_{context_, parts_.meta, parts_.applied_epoch};
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_ADMIN_SERVICE_H_
