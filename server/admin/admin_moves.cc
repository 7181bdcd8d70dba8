// The admin API: moves of replicas, recovery from one of them, draining of nodes, transfers of
// leadership.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/admin/admin_change.h"
#include "server/admin/admin_service.h"
#include "server/admin/last_copies.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

// Returns nullopt if the placement is already as requested.
absl::StatusOr<std::optional<ClusterCommand>> PlanMove(const ClusterState& state,
                                                       const PartitionPlacement& placement,
                                                       const kv::v1::MovePartitionRequest& asked) {
  const bool open = placement.coming_size() > 0;
  ClusterCommand command;
  if (asked.cancel()) {
    if (!open || WasCancelled(placement)) {
      return std::nullopt;
    }
    command.mutable_cancel_move()->set_group_id(placement.group_id());
    command.mutable_cancel_move()->set_placement_epoch(placement.epoch());
    command.mutable_cancel_move()->set_pin(true);
    return command;
  }
  const Replicas& target = open ? placement.coming() : placement.replicas();
  // A replica that is being rebuilt may leave, whether or not the rebuild succeeds.
  const ReplicaRef* rebuilt = Rebuilt(placement);
  const bool leaves_rebuild = rebuilt != nullptr && rebuilt->node_id() == asked.from_node();
  const ReplicaRef* leaving =
      leaves_rebuild ? rebuilt : ReplicaOn(NodeId(asked.from_node()), placement.replicas());
  // This precedes the checks below, so that a retry of the running move succeeds.
  if (ReplicaOn(NodeId(asked.to_node()), target) != nullptr &&
      ReplicaOn(NodeId(asked.from_node()), target) == nullptr) {
    return std::nullopt;
  }
  if (open && !leaves_rebuild) {
    return InvalidField("partition",
                        fmt::format("another move of partition {} is under way: wait for it, or "
                                    "cancel it",
                                    placement.partition()));
  }
  if (asked.from_node() == asked.to_node()) {
    return InvalidField("to_node", fmt::format("node {} holds a replica already", asked.to_node()));
  }
  if (leaving == nullptr) {
    const bool reads = ReplicaOn(NodeId(asked.from_node()), placement.read_replicas()) != nullptr;
    return InvalidField("from_node",
                        fmt::format("node {} holds no replica of partition {}{}", asked.from_node(),
                                    placement.partition(),
                                    reads ? " that votes; a drain moves its read replicas" : ""));
  }
  command.mutable_begin_move()->set_group_id(placement.group_id());
  command.mutable_begin_move()->add_leaving(leaving->incarnation());
  command.mutable_begin_move()->add_to_nodes(asked.to_node());
  command.mutable_begin_move()->set_placement_epoch(placement.epoch());
  command.mutable_begin_move()->set_pin(true);
  return IfItChanges(state, command);
}

// `leads` is true if this node leads the partition. Hints about other leaders may be stale.
absl::StatusOr<std::optional<ClusterCommand>> PlanRecovery(
    const ClusterState& state, const PartitionPlacement& placement,
    const kv::v1::RecoverPartitionRequest& asked, bool leads) {
  ClusterCommand command;
  command.mutable_recover_partition()->set_group_id(placement.group_id());
  command.mutable_recover_partition()->set_survivor(asked.incarnation());
  command.mutable_recover_partition()->set_placement_epoch(placement.epoch());
  if (asked.incarnation() == 0 && (asked.accept_loss() || asked.dry_run())) {
    command.mutable_recover_partition()->set_empty_on_node(asked.from_node());
    return IfItChanges(state, command);
  }
  // This precedes the checks below, because a retry finds that the partition has a leader again.
  if (asked.incarnation() != 0 && RecoveredFrom(placement, asked.incarnation())) {
    return std::nullopt;
  }
  if (leads) {
    return InvalidField("partition", fmt::format("partition {} has a leader, and so a majority",
                                                 placement.partition()));
  }
  if (!asked.accept_loss() && !asked.dry_run()) {
    return InvalidField("accept_loss",
                        "must be true: writes that only the other replicas have will be lost");
  }
  const auto holds = [&asked](const ReplicaRef& replica) {
    return replica.node_id() == asked.from_node() && replica.incarnation() == asked.incarnation() &&
           !replica.discarded();
  };
  if (std::none_of(placement.replicas().begin(), placement.replicas().end(), holds) &&
      std::none_of(placement.coming().begin(), placement.coming().end(), holds) &&
      std::ranges::none_of(placement.read_replicas(), holds)) {
    return InvalidField(
        "incarnation", fmt::format("node {} holds no replica {} of partition {}", asked.from_node(),
                                   asked.incarnation(), placement.partition()));
  }
  return command;
}

// Former partitions are left out, since they are purged if they cannot move.
absl::StatusOr<std::vector<ReplicaMove>> PlanMovesOfUserData(ClusterState state,
                                                             const NodeObservations& observed,
                                                             NodeId node) {
  auto& keyspaces = *state.mutable_keyspaces();
  const auto leave_out = [&keyspaces](auto is_left_out) {
    keyspaces.erase(std::remove_if(keyspaces.begin(), keyspaces.end(), is_left_out),
                    keyspaces.end());
  };
  leave_out(IsKeptForWatches);
  auto moves = PlanMoves(state, observed, node);
  if (moves.ok()) {
    return moves;
  }
  // The likeliest obstacle is named: the one that needs the most nodes.
  auto kept = KeptForUsers(state);
  std::ranges::stable_sort(kept, std::greater(),
                           [](const kv::v1::Keyspace* each) { return each->policy().replicas(); });
  const std::string advice = AdviceToPurge(kept);
  leave_out(IsKept);
  // A purge cannot be undone, so a keyspace in use that is in the way is reported first.
  RETURN_IF_ERROR(PlanMoves(state, observed, node).status());
  return absl::FailedPreconditionError(fmt::format("a dropped keyspace cannot move: {}{}",
                                                   std::string(moves.status().message()), advice));
}

absl::StatusOr<std::optional<ClusterCommand>> PlanLeaderDrain(
    const ClusterState& state, const kv::v1::DrainNodeRequest& asked) {
  const internal::v1::NodeRecord* node = FindNode(state, NodeId(asked.leaders_of()));
  if (node == nullptr || asked.node_id() != 0 || asked.remove()) {
    return InvalidField("leaders_of", node == nullptr
                                          ? fmt::format("there is no node {}", asked.leaders_of())
                                          : "cannot be combined with node_id or remove");
  }
  if (node->node().leaders_drained() == !asked.undo()) {
    return std::nullopt;
  }
  ClusterCommand command;
  command.mutable_set_node_state()->set_node_id(asked.leaders_of());
  command.mutable_set_node_state()->set_leaders_drained(!asked.undo());
  return command;
}

absl::StatusOr<std::optional<ClusterCommand>> PlanNodeState(const ClusterState& state,
                                                            const NodeObservations& observed,
                                                            const kv::v1::DrainNodeRequest& asked) {
  const internal::v1::NodeRecord* node = FindNode(state, NodeId(asked.node_id()));
  if (node == nullptr) {
    return InvalidField("node_id", fmt::format("there is no node {}", asked.node_id()));
  }
  if (asked.remove() ? node->node().removed() : node->node().drained() == !asked.undo()) {
    return std::nullopt;
  }
  const auto observation = observed.find(NodeId(asked.node_id()));
  const bool alive = observation != observed.end() && observation->second.alive;
  if (asked.remove() && alive) {
    return InvalidField(
        "node_id", fmt::format("node {} is alive, or was until a moment ago: {}stop it, and repeat "
                               "this a few seconds later",
                               asked.node_id(),
                               node->node().drained() ? "" : "drain it (kvctl node drain), or "));
  }
  ClusterCommand command;
  command.mutable_set_node_state()->set_node_id(asked.node_id());
  command.mutable_set_node_state()->set_drained(!asked.undo());
  command.mutable_set_node_state()->set_removed(asked.remove());
  ClusterState tried = state;
  RETURN_IF_ERROR(ApplyClusterCommand(&tried, command));
  // A live node whose replicas fit nowhere else would drain for ever. For a dead node, the replicas
  // that do fit are still rebuilt.
  if (!asked.undo() && alive) {
    if (const auto moves = PlanMovesOfUserData(std::move(tried), observed, NodeId(asked.node_id()));
        !moves.ok()) {
      return InvalidField("node_id", std::string(moves.status().message()));
    }
  }
  return command;
}

void AddPlannedMoves(const ClusterState& state, const NodeObservations& observed, NodeId node_id,
                     kv::v1::DrainNodeResponse* response) {
  const auto meta = MetaStep(state, observed);
  const ReplicaRef* voter = ReplicaOn(node_id, state.meta_replicas());
  if (meta && voter != nullptr &&
      std::find(meta->leaving().begin(), meta->leaving().end(), voter->incarnation()) !=
          meta->leaving().end()) {
    kv::v1::PlannedMove* planned = response->add_moves();
    planned->set_from_node(node_id.value());
    planned->set_to_node(meta->to_nodes_size() > 0 ? meta->to_nodes(0) : 0);
  }
  const auto moves = PlanMovesOfUserData(state, observed, node_id);
  if (!moves.ok()) {
    return;
  }
  for (const ReplicaMove& move : *moves) {
    if (move.from != node_id) {
      continue;
    }
    kv::v1::PlannedMove* planned = response->add_moves();
    for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
      if (keyspace.keyspace_id() == move.keyspace_id) {
        planned->set_keyspace(keyspace.name());
      }
    }
    planned->set_partition(move.partition);
    planned->set_from_node(move.from.value());
    planned->set_to_node(move.to.value());
  }
}

}  // namespace

template <class Request, class Response, class Plan>
void NodeAdminService::RunPartitionChange(const CallContext& call, const Request& request,
                                          Reply<Response> reply, Plan plan) {
  const auto change = NewChange(call, request.dry_run());
  // Remember the group, in case the keyspace's name is reused meanwhile.
  auto group = std::make_shared<uint64_t>(0);
  change->plan = [keyspace = request.keyspace(), partition = request.partition(), group,
                  plan = std::move(plan)](
                     const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    if (*group == 0) {
      ASSIGN_OR_RETURN(const auto named, RequirePartition(view, keyspace, partition));
      *group = named.group_id();
    }
    const PartitionPlacement* placement = view.group(*group).placement;
    if (placement == nullptr) {
      return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("{} was dropped meanwhile", keyspace));
    }
    return plan(view, *placement);
  };
  change->done = [group, reply = std::move(reply)](absl::StatusOr<ClusterState> state,
                                                   bool changed) mutable {
    const auto placement = state.ok() ? PlacementOf(*state, *group) : std::nullopt;
    if (!placement) {
      reply(state.ok() ? MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_UNKNOWN,
                                   "the partition's keyspace was dropped meanwhile")
                       : state.status());
      return;
    }
    Response response;
    *response.mutable_placement() = *placement;
    response.set_changed(changed);
    reply(std::move(response));
  };
  changes_.Run(change);
}

NodeObservations NodeAdminService::ObserveNodes(const ClusterView& view) const {
  // Sizes and damage come from the PlacementController's report. Liveness and disks are current.
  const auto report = parts_.membership == nullptr ? nullptr : parts_.membership->LatestReport();
  NodeObservations observed = report == nullptr ? NodeObservations() : report->observed;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node_id(record.node().node_id());
    observed[node_id].alive = parts_.liveness->SeemsAlive(node_id);
    observed[node_id].disk = parts_.liveness->DiskOf(node_id);
  }
  return observed;
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::MovePartitionRequest& request,
                              Reply<kv::v1::MovePartitionResponse> reply) {
  RunPartitionChange(call, request, std::move(reply),
                     [request](const ClusterView& view, const PartitionPlacement& placement) {
                       return PlanMove(view.state(), placement, request);
                     });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::UnpinPartitionRequest& request,
                              Reply<kv::v1::UnpinPartitionResponse> reply) {
  RunPartitionChange(call, request, std::move(reply),
                     [](const ClusterView& /*view*/, const PartitionPlacement& placement) {
                       ClusterCommand command;
                       command.mutable_unpin_partition()->set_group_id(placement.group_id());
                       return placement.pinned() ? std::optional(command) : std::nullopt;
                     });
}

void NodeAdminService::Handle(const CallContext& call,
                              const kv::v1::RecoverPartitionRequest& request,
                              Reply<kv::v1::RecoverPartitionResponse> reply) {
  RunPartitionChange(call, request, std::move(reply),
                     [this, request](const ClusterView& view, const PartitionPlacement& placement) {
                       const NodeId leader =
                           context_->host->LeaderOf(GroupId(placement.group_id()));
                       return PlanRecovery(view.state(), placement, request, leader == view.self());
                     });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::DrainNodeRequest& request,
                              Reply<kv::v1::DrainNodeResponse> reply) {
  const auto change = NewChange(call, request.dry_run());
  auto observed = std::make_shared<NodeObservations>();
  change->plan = [this, request, observed](const ClusterView& view) {
    *observed = ObserveNodes(view);
    return request.leaders_of() != 0 ? PlanLeaderDrain(view.state(), request)
                                     : PlanNodeState(view.state(), *observed, request);
  };
  change->done = [request, observed, reply = std::move(reply)](absl::StatusOr<ClusterState> state,
                                                               bool changed) mutable {
    if (!state.ok()) {
      reply(state.status());
      return;
    }
    kv::v1::DrainNodeResponse response;
    *response.mutable_node() =
        FindNode(*state, NodeId(std::max(request.node_id(), request.leaders_of())))->node();
    response.set_changed(changed);
    if (request.leaders_of() == 0) {
      AddPlannedMoves(*state, *observed, NodeId(request.node_id()), &response);
    }
    if (request.remove()) {
      AddLastCopies(*state, *observed, NodeId(request.node_id()), &response);
    }
    reply(std::move(response));
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::TransferLeaderRequest& request,
                              Reply<kv::v1::TransferLeaderResponse> reply) {
  const auto view = context_->view->Served();
  const auto placement = view.ok()
                             ? RequirePartition(**view, request.keyspace(), request.partition())
                             : absl::StatusOr<PartitionPlacement>(view.status());
  if (!placement.ok()) {
    reply(placement.status());
    return;
  }
  if (IsQuorum(*(*view)->group(placement->group_id()).keyspace)) {
    reply(MakeError(kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
                    fmt::format("keyspace {} has no leaders: it has replication = quorum",
                                request.keyspace())));
    return;
  }
  const MonotonicTime deadline = DeadlineOf(call, 0, context_->clock->Now()) - kChangeAnswerMargin;
  context_->host->TransferLeadership(
      GroupId(placement->group_id()), NodeId(request.to_node()), CallOptions{.deadline = deadline},
      [this, to = request.to_node(), reply = std::move(reply)](const absl::Status& done) mutable {
        if (!done.ok()) {
          reply(changes_.WithLeader(done));
          return;
        }
        kv::v1::TransferLeaderResponse response;
        response.set_leader_node(to);
        reply(std::move(response));
      });
}

}  // namespace quorate
