// ClientCore: what looks after clusters, keyspaces and nodes.
#include <string_view>
#include <utility>

#include "client/src/admin/access_convert.h"
#include "client/src/admin/alter_call.h"
#include "client/src/calls/call.h"
#include "client/src/calls/direct_call.h"
#include "client/src/calls/operation.h"
#include "client/src/calls/write_validation.h"
#include "client/src/client_core.h"
#include "client/src/convert.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

constexpr std::string_view kAskedAsMetaLeader =
    "the node that was asked as the meta group's leader";

template <class Result, class Request, class Response>
void ChangePartition(std::shared_ptr<CoreParts> parts, MonotonicTime deadline, Request request,
                     void (Transport::*method)(const std::string&, const Request&, MonotonicTime,
                                               Done<Response>),
                     Handler<Result> handler) {
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = deadline;
  spec.write = !request.dry_run();
  StartCall<Request, Response>(
      std::move(parts), std::move(spec), std::move(request), method,
      [handler = std::move(handler)](const Ended& ended, const Response& response) mutable {
        auto result = ResultOf<Result>(ended);
        result.partition = PartitionOf(response.placement());
        result.changed = response.changed();
        handler(std::move(result));
      });
}

// gRPC's own answer to a call that a node does not have names no cause, and leaves open whether
// anything was done.
void TellEarlierVersion(std::string_view node, std::string_view call, Result* result) {
  if (result->status.code() != absl::StatusCode::kUnimplemented || DetailOf(result->status)) {
    return;
  }
  result->outcome = Outcome::kNotDone;
  result->reason = Reason::kNotAvailableYet;
  result->status = absl::UnimplementedError(
      fmt::format("{} runs an earlier version, which cannot {}: upgrade it", node, call));
}

// For calls that have no dry run. Returns true if it has answered the handler with a refusal.
template <class R>
bool RefuseDryRun(const AdminOptions& options, Handler<R>& handler) {
  if (options.dry_run) {
    handler(Refused<R>(InvalidField("dry_run", "this call has no dry run; nothing was done")));
  }
  return options.dry_run;
}

}  // namespace

void ClientCore::GetClusterState(const AdminOptions& options, Handler<ClusterStateResult> handler) {
  ReadClusterState(parts_, /*keyspace=*/"", DeadlineAfter(options.timeout), std::move(handler));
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
  if (policy.ttl == kNeverExpires) {
    request.mutable_policy()->clear_ttl_ms();  // the same, and nodes that know no ttl take it
  }
  if (request.policy().changes_ms() == 0) {
    request.mutable_policy()->clear_changes_ms();
  }
  request.set_dry_run(options.dry_run);
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  spec.write = !options.dry_run;
  StartCall<kv::v1::CreateKeyspaceRequest, kv::v1::CreateKeyspaceResponse>(
      parts_, std::move(spec), std::move(request), &Transport::CreateKeyspace,
      [parts = parts_, dry_run = options.dry_run, handler = std::move(handler)](
          const Ended& ended, const kv::v1::CreateKeyspaceResponse& response) mutable {
        auto result = ResultOf<CreateKeyspaceResult>(ended);
        if (result.ok()) {
          result.keyspace = KeyspaceOf(response.keyspace());
          result.created = response.created();
          if (!dry_run && response.keyspace().partitions_size() > 0) {
            parts->router->AddKeyspace(response.keyspace());
          }
        }
        handler(std::move(result));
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
  request.set_dry_run(options.dry_run);
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  spec.write = !options.dry_run;
  // Another keyspace of this name may have been created since.
  spec.repeatable = options.dry_run;
  StartCall<kv::v1::DropKeyspaceRequest, kv::v1::DropKeyspaceResponse>(
      parts_, std::move(spec), std::move(request), &Transport::DropKeyspace,
      [parts = parts_, name, asked_at = parts_->router->epoch(), dry_run = options.dry_run,
       handler = std::move(handler)](const Ended& ended,
                                     kv::v1::DropKeyspaceResponse response) mutable {
        auto result = ResultOf<DropKeyspaceResult>(ended);
        result.keyspace = KeyspaceOf(response.keyspace());
        if (result.ok() && !dry_run) {
          response.mutable_keyspace()->set_name(name);
          parts->router->RemoveKeyspace(response.keyspace(), asked_at);
        }
        handler(std::move(result));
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
  request.set_dry_run(options.dry_run);
  ChangePartition(parts_, DeadlineAfter(options.timeout), std::move(request),
                  &Transport::RecoverPartition, std::move(handler));
}

void ClientCore::MovePartition(const PartitionMove& move, bool cancel, const AdminOptions& options,
                               Handler<MovePartitionResult> handler) {
  kv::v1::MovePartitionRequest request;
  request.set_keyspace(move.keyspace);
  request.set_partition(move.partition);
  request.set_from_node(move.from_node);
  request.set_to_node(move.to_node);
  request.set_cancel(cancel);
  request.set_dry_run(options.dry_run);
  ChangePartition(parts_, DeadlineAfter(options.timeout), std::move(request),
                  &Transport::MovePartition, std::move(handler));
}

void ClientCore::DrainNode(uint64_t node_id, bool undo, const AdminOptions& options,
                           Handler<DrainNodeResult> handler) {
  kv::v1::DrainNodeRequest request;
  request.set_node_id(node_id);
  request.set_undo(undo);
  ChangeNode(std::move(request), options, std::move(handler));
}

void ClientCore::RemoveNode(uint64_t node_id, const AdminOptions& options,
                            Handler<DrainNodeResult> handler) {
  kv::v1::DrainNodeRequest request;
  request.set_node_id(node_id);
  request.set_remove(true);
  ChangeNode(std::move(request), options, std::move(handler));
}

void ClientCore::ChangeNode(kv::v1::DrainNodeRequest request, const AdminOptions& options,
                            Handler<DrainNodeResult> handler) {
  request.set_dry_run(options.dry_run);
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  spec.write = !options.dry_run;
  StartCall<kv::v1::DrainNodeRequest, kv::v1::DrainNodeResponse>(
      parts_, std::move(spec), std::move(request), &Transport::DrainNode,
      [handler = std::move(handler)](const Ended& ended,
                                     const kv::v1::DrainNodeResponse& response) mutable {
        auto result = ResultOf<DrainNodeResult>(ended);
        result.node = NodeOf(response.node());
        result.changed = response.changed();
        for (const auto& move : response.moves()) {
          result.moves.push_back({.keyspace = move.keyspace(),
                                  .partition = move.partition(),
                                  .from_node = move.from_node(),
                                  .to_node = move.to_node()});
        }
        for (const kv::v1::PartitionName& name : response.last_copies()) {
          result.last_copies.push_back(
              {.keyspace = name.keyspace(), .partition = name.partition()});
        }
        result.last_copies_total = response.last_copies_total();
        handler(std::move(result));
      });
}

void ClientCore::ListTasks(const AdminOptions& options, Handler<ListTasksResult> handler) {
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  StartCall<kv::v1::ListTasksRequest, kv::v1::ListTasksResponse>(
      parts_, std::move(spec), {}, &Transport::ListTasks,
      [handler = std::move(handler)](const Ended& ended,
                                     const kv::v1::ListTasksResponse& response) mutable {
        auto result = ResultOf<ListTasksResult>(ended);
        TellEarlierVersion(kAskedAsMetaLeader, "list tasks", &result);
        for (const kv::v1::Task& task : response.tasks()) {
          result.tasks.push_back(TaskOf(task));
        }
        result.left_out = response.left_out();
        handler(std::move(result));
      });
}

void ClientCore::ExplainPartition(const std::string& keyspace, uint32_t partition,
                                  const AdminOptions& options,
                                  Handler<ExplainPartitionResult> handler) {
  kv::v1::ExplainPartitionRequest request;
  request.set_keyspace(keyspace);
  request.set_partition(partition);
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  StartCall<kv::v1::ExplainPartitionRequest, kv::v1::ExplainPartitionResponse>(
      parts_, std::move(spec), std::move(request), &Transport::ExplainPartition,
      [handler = std::move(handler)](const Ended& ended,
                                     const kv::v1::ExplainPartitionResponse& response) mutable {
        auto result = ResultOf<ExplainPartitionResult>(ended);
        TellEarlierVersion(kAskedAsMetaLeader, "explain a partition", &result);
        result.partition = PartitionOf(response.placement());
        for (const kv::v1::NodeExplanation& node : response.nodes()) {
          result.nodes.push_back({.node_id = node.node_id(),
                                  .zone = node.zone(),
                                  .role = node.role(),
                                  .why = node.why()});
        }
        result.outlook = response.outlook();
        handler(std::move(result));
      });
}

void ClientCore::GetAccess(const AdminOptions& options, Handler<AccessResult> handler) {
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  StartCall<kv::v1::GetAccessRequest, kv::v1::GetAccessResponse>(
      parts_, std::move(spec), {}, &Transport::GetAccess,
      [handler = std::move(handler)](const Ended& ended,
                                     const kv::v1::GetAccessResponse& response) mutable {
        auto result = ResultOf<AccessResult>(ended);
        TellEarlierVersion(kAskedAsMetaLeader, "have users", &result);
        FillAccess(response, &result);
        handler(std::move(result));
      });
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
  request.set_dry_run(options.dry_run);
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = DeadlineAfter(options.timeout);
  spec.write = !options.dry_run;
  // A late repeat could give back what somebody has revoked since. And the answer takes its time.
  spec.repeatable = options.dry_run;
  StartCall<kv::v1::ChangeAccessRequest, kv::v1::ChangeAccessResponse>(
      parts_, std::move(spec), std::move(request), &Transport::ChangeAccess,
      [handler = std::move(handler)](const Ended& ended,
                                     const kv::v1::ChangeAccessResponse& response) mutable {
        auto result = ResultOf<ChangeAccessResult>(ended);
        TellEarlierVersion(kAskedAsMetaLeader, "have users", &result);
        FillAccess(response, &result);
        handler(std::move(result));
      });
}

void ClientCore::RecoverCluster(const std::string& address, const ClusterRecovery& recovery,
                                const AdminOptions& options,
                                Handler<RecoverClusterResult> handler) {
  using Response = kv::v1::RecoverClusterResponse;
  kv::v1::RecoverClusterRequest request;
  request.set_node_id(recovery.node_id);
  request.set_line(recovery.line);
  request.set_accept_loss(recovery.accept_loss);
  request.set_dry_run(options.dry_run);
  StartDirect<kv::v1::RecoverClusterRequest, Response, RecoverClusterResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::RecoverCluster,
       .write = !options.dry_run,
       .deadline = DeadlineAfter(options.timeout)},
      [address, handler = std::move(handler)](RecoverClusterResult result) mutable {
        TellEarlierVersion("the node at " + address, "recover a cluster", &result);
        handler(std::move(result));
      },
      [](const Response& response, RecoverClusterResult& result) {
        result.line = response.line();
        result.changed = response.changed();
        result.missing_nodes.assign(response.missing_nodes().begin(),
                                    response.missing_nodes().end());
      });
}

void ClientCore::TransferLeader(const std::string& address, const PartitionMove& to,
                                const AdminOptions& options,
                                Handler<TransferLeaderResult> handler) {
  if (RefuseDryRun<TransferLeaderResult>(options, handler)) {
    return;
  }
  using Response = kv::v1::TransferLeaderResponse;
  kv::v1::TransferLeaderRequest request;
  request.set_keyspace(to.keyspace);
  request.set_partition(to.partition);
  request.set_to_node(to.to_node);
  StartDirect<kv::v1::TransferLeaderRequest, Response, TransferLeaderResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::TransferLeader,
       .write = true,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler), [](const Response& response, TransferLeaderResult& result) {
        result.leader_node = response.leader_node();
      });
}

void ClientCore::Init(const std::string& address, bool force, const AdminOptions& options,
                      Handler<InitResult> handler) {
  if (RefuseDryRun<InitResult>(options, handler)) {
    return;
  }
  kv::v1::InitRequest request;
  request.set_force(force);
  using Response = kv::v1::InitResponse;
  StartDirect<kv::v1::InitRequest, Response, InitResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::Init,
       .write = true,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler), [](const Response& response, InitResult& result) {
        result.cluster_id = response.cluster_id();
        result.created = response.created();
        result.node_id = response.node_id();
      });
}

void ClientCore::GetNodeStatus(const std::string& address, const AdminOptions& options,
                               Handler<NodeStatusResult> handler, bool with_settings) {
  using Response = kv::v1::GetNodeStatusResponse;
  kv::v1::GetNodeStatusRequest request;
  request.set_settings(with_settings);
  StartDirect<kv::v1::GetNodeStatusRequest, Response, NodeStatusResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::GetNodeStatus,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler), [](const Response& response, NodeStatusResult& result) {
        result.node = NodeStatusOf(response);
      });
}

void ClientCore::ListReplicas(const std::string& address, const std::string& keyspace,
                              bool checksum, const AdminOptions& options,
                              Handler<ListReplicasResult> handler, bool with_sizes) {
  using Response = kv::v1::ListReplicasResponse;
  kv::v1::ListReplicasRequest request;
  request.set_keyspace(keyspace);
  request.set_checksum(checksum);
  request.set_sizes(with_sizes);
  StartDirect<kv::v1::ListReplicasRequest, Response, ListReplicasResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::ListReplicas,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler), [](const Response& response, ListReplicasResult& result) {
        result.node_id = response.node_id();
        for (const auto& replica : response.replicas()) {
          result.replicas.push_back(ReplicaOf(replica));
        }
      });
}

void ClientCore::RunRepair(const std::string& address, const std::string& keyspace,
                           const AdminOptions& options, Handler<RunRepairResult> handler) {
  if (RefuseDryRun<RunRepairResult>(options, handler)) {
    return;
  }
  using Response = kv::v1::RunRepairResponse;
  kv::v1::RunRepairRequest request;
  request.set_keyspace(keyspace);
  StartDirect<kv::v1::RunRepairRequest, Response, RunRepairResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::RunRepair,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler),
      [](const Response& response, RunRepairResult& result) { result.due = response.due(); });
}

void ClientCore::GetRepairStatus(const std::string& address, const std::string& keyspace,
                                 const AdminOptions& options, Handler<RepairStatusResult> handler) {
  using Response = kv::v1::GetRepairStatusResponse;
  kv::v1::GetRepairStatusRequest request;
  request.set_keyspace(keyspace);
  StartDirect<kv::v1::GetRepairStatusRequest, Response, RepairStatusResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::GetRepairStatus,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler), [](const Response& response, RepairStatusResult& result) {
        for (const auto& progress : response.progress()) {
          result.progress.push_back(ProgressOf(progress));
        }
      });
}

void ClientCore::ListConflicts(const std::string& address, const std::string& keyspace,
                               const AdminOptions& options, Handler<ListConflictsResult> handler) {
  using Response = kv::v1::ListConflictsResponse;
  kv::v1::ListConflictsRequest request;
  request.set_keyspace(keyspace);
  StartDirect<kv::v1::ListConflictsRequest, Response, ListConflictsResult>(
      parts_,
      {.address = address,
       .request = std::move(request),
       .method = &Transport::ListConflicts,
       .deadline = DeadlineAfter(options.timeout)},
      std::move(handler), [](const Response& response, ListConflictsResult& result) {
        for (const kv::v1::LostValue& lost : response.lost()) {
          result.lost.push_back(LostValueOf(lost));
        }
        result.dropped = response.dropped();
      });
}

}  // namespace quorate::client
