// The admin requests that a node takes. They are apart from services.h, so that the data path
// compiles without the admin API.
#ifndef SERVER_SERVICE_ADMIN_INTERFACE_H_
#define SERVER_SERVICE_ADMIN_INTERFACE_H_

#include "kv/v1/admin.pb.h"
#include "server/service/services.h"

namespace quorate {

// As KeyValueService.
class AdminService {
 public:
  virtual ~AdminService() = default;
  virtual void Init(const CallContext& context, const kv::v1::InitRequest& request,
                    Reply<kv::v1::InitResponse> reply) = 0;
  virtual void GetClusterState(const CallContext& context,
                               const kv::v1::GetClusterStateRequest& request,
                               Reply<kv::v1::GetClusterStateResponse> reply) = 0;
  virtual void GetNodeStatus(const CallContext& context,
                             const kv::v1::GetNodeStatusRequest& request,
                             Reply<kv::v1::GetNodeStatusResponse> reply) = 0;
  virtual void CreateKeyspace(const CallContext& context,
                              const kv::v1::CreateKeyspaceRequest& request,
                              Reply<kv::v1::CreateKeyspaceResponse> reply) = 0;
  virtual void AlterKeyspace(const CallContext& context,
                             const kv::v1::AlterKeyspaceRequest& request,
                             Reply<kv::v1::AlterKeyspaceResponse> reply) = 0;
  virtual void DropKeyspace(const CallContext& context, const kv::v1::DropKeyspaceRequest& request,
                            Reply<kv::v1::DropKeyspaceResponse> reply) = 0;
  virtual void ListReplicas(const CallContext& context, const kv::v1::ListReplicasRequest& request,
                            Reply<kv::v1::ListReplicasResponse> reply) = 0;
  virtual void RecoverPartition(const CallContext& context,
                                const kv::v1::RecoverPartitionRequest& request,
                                Reply<kv::v1::RecoverPartitionResponse> reply) = 0;
  virtual void MovePartition(const CallContext& context,
                             const kv::v1::MovePartitionRequest& request,
                             Reply<kv::v1::MovePartitionResponse> reply) = 0;
  virtual void TransferLeader(const CallContext& context,
                              const kv::v1::TransferLeaderRequest& request,
                              Reply<kv::v1::TransferLeaderResponse> reply) = 0;
  virtual void DrainNode(const CallContext& context, const kv::v1::DrainNodeRequest& request,
                         Reply<kv::v1::DrainNodeResponse> reply) = 0;
  virtual void RunRepair(const CallContext& context, const kv::v1::RunRepairRequest& request,
                         Reply<kv::v1::RunRepairResponse> reply) = 0;
  virtual void GetRepairStatus(const CallContext& context,
                               const kv::v1::GetRepairStatusRequest& request,
                               Reply<kv::v1::GetRepairStatusResponse> reply) = 0;
  virtual void ListConflicts(const CallContext& context,
                             const kv::v1::ListConflictsRequest& request,
                             Reply<kv::v1::ListConflictsResponse> reply) = 0;
  virtual void ListTasks(const CallContext& context, const kv::v1::ListTasksRequest& request,
                         Reply<kv::v1::ListTasksResponse> reply) = 0;
  virtual void ExplainPartition(const CallContext& context,
                                const kv::v1::ExplainPartitionRequest& request,
                                Reply<kv::v1::ExplainPartitionResponse> reply) = 0;
  virtual void RecoverCluster(const CallContext& context,
                              const kv::v1::RecoverClusterRequest& request,
                              Reply<kv::v1::RecoverClusterResponse> reply) = 0;
  virtual void GetAccess(const CallContext& context, const kv::v1::GetAccessRequest& request,
                         Reply<kv::v1::GetAccessResponse> reply) = 0;
  virtual void ChangeAccess(const CallContext& context, const kv::v1::ChangeAccessRequest& request,
                            Reply<kv::v1::ChangeAccessResponse> reply) = 0;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_INTERFACE_H_
