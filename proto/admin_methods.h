// The method table for kv.v1.Admin. It has its own file so that the data path compiles without the
// admin API. method.h explains a row.
#ifndef PROTO_ADMIN_METHODS_H_
#define PROTO_ADMIN_METHODS_H_

#include <chrono>
#include <tuple>

#include "kv/v1/admin.pb.h"
#include "proto/method.h"

namespace quorate {

// The gRPC metadata in which an admin call names the cluster that it is meant for, by the first 16
// digits of its id.
inline constexpr char kClusterMetadata[] = "quorate-cluster";

[[nodiscard]] inline Permission PermissionForStatus(const kv::v1::GetNodeStatusRequest& request) {
  return request.settings() ? Permission::kNodeSettings : Permission::kNodeStatus;
}

[[nodiscard]] inline Permission PermissionForReplicas(const kv::v1::ListReplicasRequest& request) {
  return request.checksum() || request.sizes() ? Permission::kRead : Permission::kAnyUser;
}

[[nodiscard]] inline Permission PermissionForAccess(const kv::v1::ChangeAccessRequest& request) {
  return request.change().has_set_rule() ? Permission::kChangeRules : Permission::kChangeUsers;
}

// It can leave half a transaction in other keyspaces.
[[nodiscard]] inline Permission PermissionForPurge(const kv::v1::PurgeKeyspaceRequest& request) {
  return request.accept_loss() ? Permission::kClusterAdmin : Permission::kKeyspaceAdmin;
}

// The whole cluster shares the eras, and they can run out.
[[nodiscard]] inline Permission PermissionForRestore(const kv::v1::BeginRestoreRequest& request) {
  return request.source_era() != 0 ? Permission::kClusterAdmin : Permission::kKeyspaceAdmin;
}

inline constexpr std::tuple kAdminMethods{
    Method<kv::v1::InitRequest, kv::v1::InitResponse>("Init", Permission::kBootstrap,
                                                      ServedAt::kNamedNode),
    Method<kv::v1::GetClusterStateRequest, kv::v1::GetClusterStateResponse>(
        "GetClusterState", Permission::kAnyUser, ServedAt::kAnyNode),
    Method<kv::v1::GetNodeStatusRequest, kv::v1::GetNodeStatusResponse>(
        "GetNodeStatus", Permission::kNodeSettings, ServedAt::kNamedNode,
        {.permission_for = PermissionForStatus}),
    Method<kv::v1::CreateKeyspaceRequest, kv::v1::CreateKeyspaceResponse>(
        "CreateKeyspace", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::AlterKeyspaceRequest, kv::v1::AlterKeyspaceResponse>(
        "AlterKeyspace", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader),
    // A retry could drop a new keyspace of the same name.
    Method<kv::v1::DropKeyspaceRequest, kv::v1::DropKeyspaceResponse>(
        "DropKeyspace", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader, {.repeatable = false}),
    Method<kv::v1::PurgeKeyspaceRequest, kv::v1::PurgeKeyspaceResponse>(
        "PurgeKeyspace", Permission::kClusterAdmin, ServedAt::kMetaLeader,
        {.permission_for = PermissionForPurge}),
    // Checksums read all data of the node.
    Method<kv::v1::ListReplicasRequest, kv::v1::ListReplicasResponse>(
        "ListReplicas", Permission::kRead, ServedAt::kNamedNode,
        {.permission_for = PermissionForReplicas, .timeout = std::chrono::hours(1)}),
    Method<kv::v1::MovePartitionRequest, kv::v1::MovePartitionResponse>(
        "MovePartition", Permission::kClusterAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::RecoverPartitionRequest, kv::v1::RecoverPartitionResponse>(
        "RecoverPartition", Permission::kClusterAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::TransferLeaderRequest, kv::v1::TransferLeaderResponse>(
        "TransferLeader", Permission::kClusterAdmin, ServedAt::kNamedNode),
    Method<kv::v1::DrainNodeRequest, kv::v1::DrainNodeResponse>(
        "DrainNode", Permission::kClusterAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::RunRepairRequest, kv::v1::RunRepairResponse>(
        "RunRepair", Permission::kKeyspaceAdmin, ServedAt::kNamedNode, {.only_schedules = true}),
    Method<kv::v1::GetRepairStatusRequest, kv::v1::GetRepairStatusResponse>(
        "GetRepairStatus", Permission::kAnyUser, ServedAt::kNamedNode),
    Method<kv::v1::ListConflictsRequest, kv::v1::ListConflictsResponse>(
        "ListConflicts", Permission::kRead, ServedAt::kNamedNode),
    Method<kv::v1::ListTasksRequest, kv::v1::ListTasksResponse>("ListTasks", Permission::kAnyUser,
                                                                ServedAt::kMetaLeader),
    Method<kv::v1::ExplainPartitionRequest, kv::v1::ExplainPartitionResponse>(
        "ExplainPartition", Permission::kAnyUser, ServedAt::kMetaLeader),
    Method<kv::v1::RecoverClusterRequest, kv::v1::RecoverClusterResponse>(
        "RecoverCluster", Permission::kClusterAdmin, ServedAt::kNamedNode),
    Method<kv::v1::GetAccessRequest, kv::v1::GetAccessResponse>("GetAccess", Permission::kAnyUser,
                                                                ServedAt::kMetaLeader),
    // A late retry could restore a grant that was revoked since. The answer is slow, too.
    Method<kv::v1::ChangeAccessRequest, kv::v1::ChangeAccessResponse>(
        "ChangeAccess", Permission::kChangeUsers, ServedAt::kMetaLeader,
        {.permission_for = PermissionForAccess, .repeatable = false}),
    Method<kv::v1::ChangeSettingsRequest, kv::v1::ChangeSettingsResponse>(
        "ChangeSettings", Permission::kClusterAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::GetBalanceRequest, kv::v1::GetBalanceResponse>(
        "GetBalance", Permission::kAnyUser, ServedAt::kMetaLeader),
    Method<kv::v1::UnpinPartitionRequest, kv::v1::UnpinPartitionResponse>(
        "UnpinPartition", Permission::kClusterAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::ResizeKeyspaceRequest, kv::v1::ResizeKeyspaceResponse>(
        "ResizeKeyspace", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::RepartitionKeyspaceRequest, kv::v1::RepartitionKeyspaceResponse>(
        "RepartitionKeyspace", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::WhatIfRequest, kv::v1::WhatIfResponse>("WhatIf", Permission::kAnyUser,
                                                          ServedAt::kMetaLeader),
    // A retry would find nothing to undrop.
    Method<kv::v1::UndropKeyspaceRequest, kv::v1::UndropKeyspaceResponse>(
        "UndropKeyspace", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader, {.repeatable = false}),
    Method<kv::v1::RegisterBackupRequest, kv::v1::RegisterBackupResponse>(
        "RegisterBackup", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader),
    Method<kv::v1::ReadRecordsRequest, kv::v1::RecordPage>("ReadRecords", Permission::kRead,
                                                           ServedAt::kAnyNode, {.bulk = true}),
    Method<kv::v1::TakeSnapshotRequest, kv::v1::TakeSnapshotResponse>(
        "TakeSnapshot", Permission::kKeyspaceAdmin, ServedAt::kAnyNode, {.bulk = true}),
    Method<kv::v1::ExportAccessRequest, kv::v1::Access>("ExportAccess", Permission::kChangeUsers,
                                                        ServedAt::kMetaLeader),
    Method<kv::v1::BeginRestoreRequest, kv::v1::BeginRestoreResponse>(
        "BeginRestore", Permission::kClusterAdmin, ServedAt::kMetaLeader,
        {.permission_for = PermissionForRestore}),
    Method<kv::v1::LoadRecordsRequest, kv::v1::LoadRecordsResponse>(
        "LoadRecords", Permission::kKeyspaceAdmin, ServedAt::kAnyNode, {.bulk = true}),
    Method<kv::v1::FinishRestoreRequest, kv::v1::FinishRestoreResponse>(
        "FinishRestore", Permission::kKeyspaceAdmin, ServedAt::kMetaLeader),
    // The handler withholds the keys of keyspaces that the caller may not read.
    Method<kv::v1::GetLoadRequest, kv::v1::GetLoadResponse>("GetLoad", Permission::kAnyUser,
                                                            ServedAt::kNamedNode),
    Method<kv::v1::GetSamplesRequest, kv::v1::GetSamplesResponse>(
        "GetSamples", Permission::kAnyUser, ServedAt::kNamedNode),
};

template <class AdminRequest>
  requires(HasRow<AdminRequest>(kAdminMethods))
struct MethodLookup<AdminRequest> {
  static constexpr auto kRow = std::get<RowOf<AdminRequest>(kAdminMethods)>(kAdminMethods);
};

using AdminRpc = decltype(AnyRpcOf(kAdminMethods));

}  // namespace quorate

#endif  // PROTO_ADMIN_METHODS_H_
