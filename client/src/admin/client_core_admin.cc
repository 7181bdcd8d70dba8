// The admin calls of ClientCore.
#include <utility>

#include "client/src/admin/access_convert.h"
#include "client/src/admin/admin_call.h"
#include "client/src/admin/alter_call.h"
#include "client/src/admin/policy_knobs.h"
#include "client/src/calls/operation.h"
#include "client/src/calls/write_validation.h"
#include "client/src/client_core.h"
#include "client/src/convert.h"

namespace quorate::client {
namespace {

constexpr auto kFillPartition = [](const auto& response, auto& result) {
  result.partition = PartitionOf(response.placement());
  result.changed = response.changed();
};

constexpr auto kFillAccess = [](const auto& response, auto& result) {
  FillAccess(response, &result);
};

void FillDrain(const kv::v1::DrainNodeResponse& response, DrainNodeResult& result) {
  result.node = NodeOf(response.node());
  result.changed = response.changed();
  for (const auto& move : response.moves()) {
    result.moves.push_back({.keyspace = move.keyspace(),
                            .partition = move.partition(),
                            .from_node = move.from_node(),
                            .to_node = move.to_node()});
  }
  for (const kv::v1::PartitionName& name : response.last_copies()) {
    result.last_copies.push_back({.keyspace = name.keyspace(), .partition = name.partition()});
  }
  result.last_copies_total = response.last_copies_total();
}

}  // namespace

void ClientCore::GetClusterState(const AdminOptions& options, Handler<ClusterStateResult> handler) {
  ReadClusterState(parts_, /*keyspace=*/"", DeadlineAfter(options.timeout), std::move(handler));
}

void ClientCore::GetWholeState(const AdminOptions& options, HiddenKinds* hidden,
                               Handler<ClusterStateResult> handler) {
  ReadClusterState(parts_, /*keyspace=*/"", DeadlineAfter(options.timeout), std::move(handler),
                   hidden);
}

void ClientCore::GetKeyspaceState(const std::string& name, const AdminOptions& options,
                                  Handler<ClusterStateResult> handler) {
  ReadClusterState(parts_, name, DeadlineAfter(options.timeout), std::move(handler));
}

void ClientCore::CreateKeyspace(const std::string& name, const Policy& policy,
                                const AdminOptions& options,
                                Handler<CreateKeyspaceResult> handler) {
  if (auto status = CheckPolicyTimes(policy); !status.ok()) {
    handler(Refused<CreateKeyspaceResult>(status));
    return;
  }
  kv::v1::CreateKeyspaceRequest request;
  request.set_name(name);
  ToWire(policy, request.mutable_policy());
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler),
            [parts = parts_, dry_run = options.dry_run](
                const kv::v1::CreateKeyspaceResponse& response, CreateKeyspaceResult& result) {
              result.keyspace = KeyspaceOf(response.keyspace());
              result.created = response.created();
              if (!dry_run && response.keyspace().partitions_size() > 0) {
                parts->router->AddKeyspace(response.keyspace());
              }
            });
}

void ClientCore::AlterKeyspace(const std::string& name, const Policy& policy, uint64_t policy_epoch,
                               const AdminOptions& options, Handler<AlterKeyspaceResult> handler) {
  SendAlteration(parts_,
                 {.name = name,
                  .policy = policy,
                  .policy_epoch = policy_epoch,
                  .dry_run = options.dry_run,
                  .deadline = DeadlineAfter(options.timeout)},
                 std::move(handler));
}

void ClientCore::AlterKnobs(const std::string& name, const PolicyKnobs& knobs,
                            const AdminOptions& options, Handler<AlterKeyspaceResult> handler) {
  std::make_shared<AlterCall>(parts_,
                              AlterCall::Spec{.name = name,
                                              .knobs = knobs,
                                              .dry_run = options.dry_run,
                                              .deadline = DeadlineAfter(options.timeout)},
                              std::move(handler))
      ->Start();
}

void ClientCore::DropKeyspace(const std::string& name, const AdminOptions& options,
                              Handler<DropKeyspaceResult> handler) {
  kv::v1::DropKeyspaceRequest request;
  request.set_name(name);
  request.set_keep(true);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler),
            [parts = parts_, name, asked_at = parts_->router->epoch(), dry_run = options.dry_run](
                kv::v1::DropKeyspaceResponse response, DropKeyspaceResult& result) {
              result.keyspace = KeyspaceOf(response.keyspace());
              if (!dry_run) {
                response.mutable_keyspace()->set_name(name);
                parts->router->RemoveKeyspace(response.keyspace(), asked_at);
              }
            });
}

void ClientCore::RecoverPartition(const PartitionRecovery& recovery, const AdminOptions& options,
                                  Handler<RecoverPartitionResult> handler) {
  kv::v1::RecoverPartitionRequest request;
  request.set_keyspace(recovery.keyspace);
  request.set_partition(recovery.partition);
  request.set_from_node(recovery.from_node);
  request.set_incarnation(recovery.incarnation);
  request.set_accept_loss(recovery.accept_loss);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler), kFillPartition);
}

void ClientCore::MovePartition(const PartitionMove& move, bool cancel, const AdminOptions& options,
                               Handler<MovePartitionResult> handler) {
  kv::v1::MovePartitionRequest request;
  request.set_keyspace(move.keyspace);
  request.set_partition(move.partition);
  request.set_from_node(move.from_node);
  request.set_to_node(move.to_node);
  request.set_cancel(cancel);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler), kFillPartition);
}

void ClientCore::DrainNode(uint64_t node_id, bool undo, const AdminOptions& options,
                           Handler<DrainNodeResult> handler) {
  kv::v1::DrainNodeRequest request;
  request.set_node_id(node_id);
  request.set_undo(undo);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler), FillDrain);
}

void ClientCore::DrainLeaders(uint64_t node_id, bool undo, const AdminOptions& options,
                              Handler<DrainNodeResult> handler) {
  kv::v1::DrainNodeRequest request;
  request.set_leaders_of(node_id);
  request.set_undo(undo);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler), FillDrain);
}

void ClientCore::RemoveNode(uint64_t node_id, const AdminOptions& options,
                            Handler<DrainNodeResult> handler) {
  kv::v1::DrainNodeRequest request;
  request.set_node_id(node_id);
  request.set_remove(true);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler), FillDrain);
}

void ClientCore::ListTasks(const AdminOptions& options, Handler<ListTasksResult> handler) {
  CallAdmin(/*address=*/"", kv::v1::ListTasksRequest(), options, std::move(handler),
            [](const kv::v1::ListTasksResponse& response, ListTasksResult& result) {
              for (const kv::v1::Task& task : response.tasks()) {
                result.tasks.push_back(TaskOf(task));
              }
              result.left_out = response.left_out();
              result.advice.assign(response.advice().begin(), response.advice().end());
            });
}

void ClientCore::ExplainPartition(const std::string& keyspace, uint32_t partition,
                                  const AdminOptions& options,
                                  Handler<ExplainPartitionResult> handler) {
  kv::v1::ExplainPartitionRequest request;
  request.set_keyspace(keyspace);
  request.set_partition(partition);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler),
            [](const kv::v1::ExplainPartitionResponse& response, ExplainPartitionResult& result) {
              result.partition = PartitionOf(response.placement());
              for (const kv::v1::NodeExplanation& node : response.nodes()) {
                result.nodes.push_back({.node_id = node.node_id(),
                                        .zone = node.zone(),
                                        .role = node.role(),
                                        .why = node.why()});
              }
              result.outlook = response.outlook();
            });
}

void ClientCore::GetAccess(const AdminOptions& options, Handler<AccessResult> handler) {
  CallAdmin(/*address=*/"", kv::v1::GetAccessRequest(), options, std::move(handler), kFillAccess);
}

void ClientCore::ChangeAccess(const AccessChange& change, const AdminOptions& options,
                              Handler<ChangeAccessResult> handler) {
  auto wire = WireChangeOf(change);
  if (!wire.ok()) {
    handler(Refused<ChangeAccessResult>(wire.status()));
    return;
  }
  kv::v1::ChangeAccessRequest request;
  *request.mutable_change() = *std::move(wire);
  CallAdmin(/*address=*/"", std::move(request), options, std::move(handler), kFillAccess);
}

void ClientCore::RecoverCluster(const std::string& address, const ClusterRecovery& recovery,
                                const AdminOptions& options,
                                Handler<RecoverClusterResult> handler) {
  kv::v1::RecoverClusterRequest request;
  request.set_node_id(recovery.node_id);
  request.set_line(recovery.line);
  request.set_accept_loss(recovery.accept_loss);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::RecoverClusterResponse& response, RecoverClusterResult& result) {
              result.line = response.line();
              result.changed = response.changed();
              result.missing_nodes.assign(response.missing_nodes().begin(),
                                          response.missing_nodes().end());
            });
}

void ClientCore::TransferLeader(const std::string& address, const PartitionMove& to,
                                const AdminOptions& options,
                                Handler<TransferLeaderResult> handler) {
  kv::v1::TransferLeaderRequest request;
  request.set_keyspace(to.keyspace);
  request.set_partition(to.partition);
  request.set_to_node(to.to_node);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::TransferLeaderResponse& response, TransferLeaderResult& result) {
              result.leader_node = response.leader_node();
            });
}

void ClientCore::Init(const std::string& address, bool force, const AdminOptions& options,
                      Handler<InitResult> handler) {
  kv::v1::InitRequest request;
  request.set_force(force);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::InitResponse& response, InitResult& result) {
              result.cluster_id = response.cluster_id();
              result.created = response.created();
              result.node_id = response.node_id();
            });
}

void ClientCore::GetNodeStatus(const std::string& address, const AdminOptions& options,
                               Handler<NodeStatusResult> handler, bool with_settings) {
  kv::v1::GetNodeStatusRequest request;
  request.set_settings(with_settings);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::GetNodeStatusResponse& response, NodeStatusResult& result) {
              result.node = NodeStatusOf(response);
            });
}

void ClientCore::ListReplicas(const std::string& address, const std::string& keyspace,
                              bool checksum, const AdminOptions& options,
                              Handler<ListReplicasResult> handler, bool with_sizes) {
  kv::v1::ListReplicasRequest request;
  request.set_keyspace(keyspace);
  request.set_checksum(checksum);
  request.set_sizes(with_sizes);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::ListReplicasResponse& response, ListReplicasResult& result) {
              result.node_id = response.node_id();
              for (const auto& replica : response.replicas()) {
                result.replicas.push_back(ReplicaOf(replica));
              }
            });
}

void ClientCore::RunRepair(const std::string& address, const std::string& keyspace,
                           const AdminOptions& options, Handler<RunRepairResult> handler) {
  kv::v1::RunRepairRequest request;
  request.set_keyspace(keyspace);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::RunRepairResponse& response, RunRepairResult& result) {
              result.due = response.due();
            });
}

void ClientCore::GetRepairStatus(const std::string& address, const std::string& keyspace,
                                 const AdminOptions& options, Handler<RepairStatusResult> handler) {
  kv::v1::GetRepairStatusRequest request;
  request.set_keyspace(keyspace);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::GetRepairStatusResponse& response, RepairStatusResult& result) {
              for (const auto& progress : response.progress()) {
                result.progress.push_back(ProgressOf(progress));
              }
            });
}

void ClientCore::ListConflicts(const std::string& address, const std::string& keyspace,
                               const AdminOptions& options, Handler<ListConflictsResult> handler) {
  kv::v1::ListConflictsRequest request;
  request.set_keyspace(keyspace);
  CallAdmin(address, std::move(request), options, std::move(handler),
            [](const kv::v1::ListConflictsResponse& response, ListConflictsResult& result) {
              for (const kv::v1::LostValue& lost : response.lost()) {
                result.lost.push_back(LostValueOf(lost));
              }
              result.dropped = response.dropped();
            });
}

}  // namespace quorate::client
