// The admin API: what is under way, why replicas are where they are, recovery of the cluster state.
#include "proto/error_detail.h"
#include "server/service/admin/admin_service.h"

namespace quorate {

void NodeAdminService::ListTasks(const CallContext& /*call*/,
                                 const kv::v1::ListTasksRequest& /*request*/,
                                 Reply<kv::v1::ListTasksResponse> reply) {
  reply(MakeError(kv::v1::REASON_NOT_AVAILABLE_YET, kv::v1::OUTCOME_NOT_DONE,
                  "this version does not answer ListTasks"));
}

void NodeAdminService::ExplainPartition(const CallContext& /*call*/,
                                        const kv::v1::ExplainPartitionRequest& /*request*/,
                                        Reply<kv::v1::ExplainPartitionResponse> reply) {
  reply(MakeError(kv::v1::REASON_NOT_AVAILABLE_YET, kv::v1::OUTCOME_NOT_DONE,
                  "this version does not answer ExplainPartition"));
}

void NodeAdminService::RecoverCluster(const CallContext& /*call*/,
                                      const kv::v1::RecoverClusterRequest& /*request*/,
                                      Reply<kv::v1::RecoverClusterResponse> reply) {
  reply(MakeError(kv::v1::REASON_NOT_AVAILABLE_YET, kv::v1::OUTCOME_NOT_DONE,
                  "this version does not answer RecoverCluster"));
}

}  // namespace quorate
