#include "server/admin/open_tasks.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "server/cluster/planning/balancing.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/planning/node_timers.h"
#include "server/cluster/planning/read_replicas.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/planning/step_list.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/cluster_state_policy.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

std::vector<const ReplicaRef*> ReplicasBeyond(const Replicas& a, const Replicas& b) {
  std::vector<const ReplicaRef*> beyond;
  for (const ReplicaRef& replica : a) {
    if (std::none_of(b.begin(), b.end(), [&replica](const ReplicaRef& other) {
          return other.incarnation() == replica.incarnation();
        })) {
      beyond.push_back(&replica);
    }
  }
  return beyond;
}

// Visits each drained node once, even if it is on both sides of a move.
template <class Call>
void ForDrainedOf(const PartitionPlacement& placement, const NodeConditions& nodes,
                  const Call& call) {
  for (const auto* const replicas : {&placement.replicas(), &placement.read_replicas()}) {
    for (const ReplicaRef& replica : *replicas) {
      if (nodes.IsDrained(replica)) {
        call(NodeId(replica.node_id()));
      }
    }
  }
  for (const ReplicaRef& replica : placement.coming()) {
    const NodeId node(replica.node_id());
    if (nodes.IsDrained(replica) && ReplicaOn(node, placement.replicas()) == nullptr) {
      call(node);
    }
  }
}

void SurveyBlocked(const Keyspace* keyspace, const PartitionPlacement& placement,
                   const BlockedPartition& blocked, const NodeConditions& nodes,
                   TaskSurvey* survey) {
  ForDrainedOf(placement, nodes, [&](NodeId node) {
    TaskSurvey::Drain& drain = survey->drains[node];
    if (++drain.blocked == 1) {
      drain.first_why = fmt::format(
          "{}: {}",
          keyspace == nullptr ? "the cluster state"
                              : fmt::format("{}/{}", keyspace->name(), placement.partition()),
          blocked.why);
    }
    if (keyspace != nullptr && IsKeptForUser(*keyspace) &&
        !std::ranges::contains(drain.dropped, keyspace)) {
      drain.dropped.push_back(keyspace);
    }
  });
  if (!placement.coming().empty() && !WhyMoveCannotEnd(keyspace, placement, nodes).empty()) {
    return;
  }
  if (survey->blocked.size() < kBlockedTasksMax) {
    survey->blocked.push_back({.group_id = placement.group_id(), .partition = blocked});
    for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
      if (nodes.ObservationOf(replica).without_room.contains(replica.incarnation())) {
        survey->blocked.back().without_room.push_back(replica.node_id());
      }
    }
  } else {
    ++survey->blocked_unlisted;
  }
}

// Leaves out replicas on drained nodes, which the drain's task reports.
void SurveyQueued(const std::vector<Replacement>& replacements, const NodeConditions& nodes,
                  TaskSurvey* survey) {
  for (const Replacement& replacement : replacements) {
    bool drains = false;
    ForDrainedOf(*replacement.placement, nodes, [&drains](NodeId /*node*/) { drains = true; });
    if (replacement.begin && !drains) {
      survey->queued[replacement.keyspace->keyspace_id()] += static_cast<uint64_t>(
          std::max(replacement.begin->to_nodes_size(), replacement.begin->leaving_size()));
    }
  }
}

void SurveyReadReplicas(const std::vector<ReadReplicaStep>& steps, const NodeConditions& nodes,
                        TaskSurvey* survey) {
  for (const ReadReplicaStep& step : steps) {
    if (step.why_not.empty()) {  // the others are listed as held up
      survey->read_replicas[step.keyspace->keyspace_id()].insert(step.placement->partition());
    }
  }
  for (const Keyspace& keyspace : nodes.state().keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      for (const ReplicaRef& replica : placement.read_replicas()) {
        if (nodes.IsSound(replica) && !nodes.IsFilled(replica)) {
          survey->read_replicas[keyspace.keyspace_id()].insert(placement.partition());
        }
      }
    }
  }
}

// Returns whether any replica of `absent` could go to a node that has none of its partition.
bool HasOtherNodeFor(const ClusterState& state, const NodeConditions& nodes, NodeId absent) {
  const auto can_leave = [&](const PartitionPlacement& placement, bool keeps_region) {
    return ReplicaOn(absent, placement.replicas()) != nullptr &&
           std::ranges::any_of(state.nodes(), [&](const internal::v1::NodeRecord& record) {
             const NodeId other(record.node().node_id());
             return !nodes.IsDrained(other) && nodes.ObservationOf(other).IsAvailable() &&
                    ReplicaOn(other, placement.replicas()) == nullptr &&
                    (!keeps_region || nodes.RegionOf(other) == nodes.RegionOf(absent));
           });
  };
  return can_leave(*PlacementOf(state, kMetaGroup.value()), false) ||
         std::ranges::any_of(state.keyspaces(), [&](const Keyspace& keyspace) {
           return std::ranges::any_of(keyspace.partitions(), [&](const PartitionPlacement& each) {
             return can_leave(each, !keyspace.policy().regions().empty());
           });
         });
}

void SurveyNodesToReplace(const ClusterState& state, const NodeObservations& observed,
                          TaskSurvey* survey) {
  const std::vector<NodeId> awaited = AwaitedNodesOf(state, observed);
  if (state.settings().replace_after_ms() == 0 || awaited.empty()) {
    return;
  }
  survey->to_replace = ReplicaCounts(state);
  survey->too_many_unavailable = TooManyAreUnavailable(state, observed, survey->to_replace);
  std::erase_if(survey->to_replace, [&awaited](const auto& each) {
    return !std::ranges::binary_search(awaited, each.first);
  });
  for (const auto& [node, replicas] : survey->to_replace) {
    if (!HasOtherNodeFor(state, NodeConditions(state, observed), node)) {
      survey->irreplaceable.insert(node);
    }
  }
}

// Assumes that each new replica grows to the size of the largest existing one.
void SetByteProgress(const PartitionPlacement& move, const std::vector<const ReplicaRef*>& coming,
                     const NodeConditions& nodes, OpenTask* open) {
  std::optional<uint64_t> whole;
  for (const ReplicaRef& replica : move.replicas()) {
    whole = std::max(whole, nodes.BytesOf(replica));
  }
  const auto reports_size = [&nodes](const ReplicaRef* replica) {
    return nodes.ObservationOf(*replica).sizes != nullptr;
  };
  if (!whole || coming.empty() || !std::all_of(coming.begin(), coming.end(), reports_size)) {
    return;
  }
  open->task.set_unit("bytes");
  for (const ReplicaRef* replica : coming) {
    const uint64_t there = nodes.BytesOf(*replica).value_or(0);
    open->mark += there;
    open->task.set_done(open->task.done() + std::min(there, *whole));
    open->task.set_left(open->task.left() + *whole - std::min(there, *whole));
  }
}

// `keyspace` is null for the meta group.
OpenTask TaskOfMove(const Keyspace* keyspace, const PartitionPlacement& move,
                    const NodeConditions& nodes) {
  OpenTask open{.subject = move.group_id(), .round = move.epoch()};
  kv::v1::Task& task = open.task;
  task.set_kind(Rebuilt(move) != nullptr ? kv::v1::TASK_KIND_REBUILD : kv::v1::TASK_KIND_MOVE);
  if (keyspace != nullptr) {
    task.set_keyspace(keyspace->name());
    task.set_partition(move.partition());
  }
  for (const ReplicaRef* replica : ReplicasBeyond(move.replicas(), move.coming())) {
    task.add_from_nodes(replica->node_id());
  }
  const std::vector<const ReplicaRef*> coming = ReplicasBeyond(move.coming(), move.replicas());
  std::vector<NodeId> to;
  for (const ReplicaRef* replica : coming) {
    task.add_to_nodes(replica->node_id());
    to.emplace_back(replica->node_id());
  }
  task.set_waits_for(WhyMoveCannotEnd(keyspace, move, nodes));
  task.set_stuck(!task.waits_for().empty());
  if (!WasCancelled(move)) {
    SetByteProgress(move, coming, nodes, &open);
  }
  if (!task.stuck()) {
    task.set_waits_for(to.empty() ? "the replicas that stay have to agree"
                       : WasCancelled(move)
                           ? "it was cancelled: its replicas return to where they were"
                           : fmt::format("{} must catch up", NamesOf(to)));
  }
  return open;
}

OpenTask TaskOfDrain(NodeId node, const TaskSurvey::Drain& drain, bool replaced) {
  OpenTask open{.subject = node.value(), .made_of_moves = true};
  open.task.set_kind(replaced ? kv::v1::TASK_KIND_REPLACE : kv::v1::TASK_KIND_DRAIN);
  open.task.add_from_nodes(node.value());
  open.task.set_left(drain.replicas);
  open.task.set_unit("replicas");
  open.task.set_stuck(drain.blocked > 0);
  open.task.set_waits_for(
      drain.blocked > 0
          ? fmt::format("{} of its replicas cannot leave; {}{}", drain.blocked, drain.first_why,
                        AdviceToPurge(drain.dropped))
          : fmt::format("its replicas leave, {} at a time for each node", kMovesPerNodeMax));
  return open;
}

// This task has its own round, so that the wait does not distort the estimate of the time left.
OpenTask TaskOfAbsence(const ClusterState& state, NodeId node, uint64_t replicas,
                       const TaskSurvey& survey) {
  const bool too_many = survey.too_many_unavailable;
  OpenTask open{.subject = node.value(), .round = 1, .made_of_moves = true, .waits_to_begin = true};
  open.task.set_kind(kv::v1::TASK_KIND_REPLACE);
  open.task.add_from_nodes(node.value());
  open.task.set_left(replicas);
  open.task.set_unit("replicas");
  open.task.set_stuck(too_many || survey.awaits_upgrade);
  open.task.set_waits_for(
      survey.awaits_upgrade
          ? "nothing is rebuilt until the upgrade is complete: start it with this "
            "version, or remove it if it is gone for good (kvctl node remove)"
      : too_many ? "at least a third of the nodes are unavailable, so none is replaced by itself: "
                   "bring them back, or drain those that are gone for good (kvctl node drain)"
      : survey.irreplaceable.contains(node)
          ? "no other node can take its replicas: bring it back, or start a new node"
          : fmt::format("its replicas are rebuilt on other nodes once it has been unavailable "
                        "for {} s",
                        state.settings().replace_after_ms() / 1000));
  return open;
}

OpenTask TaskOfBalancing(const TaskSurvey& survey) {
  const bool leaders = survey.balance_moves == 0;
  const bool waits = !survey.why_not_balancing.empty();
  OpenTask open{.subject = leaders ? 1u : 0u,
                .round = waits ? 1u : 0u,
                .made_of_moves = true,
                .waits_to_begin = waits};
  open.task.set_kind(kv::v1::TASK_KIND_BALANCE);
  open.task.set_left(leaders ? survey.balance_leaders : survey.balance_moves);
  open.task.set_unit(leaders ? "leaders" : "replicas");
  open.task.set_waits_for(waits     ? survey.why_not_balancing
                          : leaders ? "leaders change to nodes that have too few"
                                    : "replicas move to nodes that have too few, one at a time");
  return open;
}

OpenTask TaskOfQueue(const Keyspace& keyspace, uint64_t replicas) {
  // No move has round 0: placements begin with epoch 1.
  OpenTask open{.subject = keyspace.keyspace_id(), .made_of_moves = true};
  open.task.set_kind(kv::v1::TASK_KIND_MOVE);
  open.task.set_keyspace(keyspace.name());
  open.task.set_left(replicas);
  open.task.set_unit("replicas");
  open.task.set_waits_for(fmt::format(
      "replicas that are missing, surplus or badly spread wait for their turn: a node gives or "
      "takes {} at a time",
      kMovesPerNodeMax));
  return open;
}

// `done` and `left` are of the present step.
OpenTask TaskOfChange(const ClusterState& state, const Keyspace& keyspace,
                      const std::set<NodeId>& awaited, const NodeConditions& nodes) {
  const bool second = keyspace.change().catching_up();
  // Each step raises the policy's epoch.
  OpenTask open{.subject = keyspace.keyspace_id(),
                .round = keyspace.policy_epoch() - (second ? 1 : 0)};
  kv::v1::Task& task = open.task;
  task.set_kind(IsPurge(keyspace) ? kv::v1::TASK_KIND_PURGE : kv::v1::TASK_KIND_POLICY_CHANGE);
  task.set_keyspace(keyspace.name());
  const uint64_t all = std::max(NodesOfChange(state, keyspace).size(), awaited.size());
  task.set_unit("nodes");
  task.set_left(awaited.size());
  task.set_done(all - awaited.size());
  open.mark = task.done() + (second ? all + 1 : 0);
  std::vector<NodeId> silent;
  std::copy_if(awaited.begin(), awaited.end(), std::back_inserter(silent),
               [&nodes](NodeId node) { return !nodes.ObservationOf(node).IsAvailable(); });
  task.set_stuck(!silent.empty());
  const std::string what =
      task.stuck()
          ? fmt::format("no word from {}: bring it back, or give it up (kvctl node remove)",
                        NamesOf(silent))
      : awaited.empty() ? "all nodes have finished"
                        : fmt::format("{} must {}", NamesOf({awaited.begin(), awaited.end()}),
                                      second ? "catch up" : "apply the policy");
  task.set_waits_for(fmt::format("step {} of 2: {}", second ? 2 : 1, what));
  return open;
}

// Only the command that fills it knows how much is left, and whether it still runs.
OpenTask TaskOfRestore(const Keyspace& keyspace, const NodeConditions& nodes) {
  OpenTask open{.subject = keyspace.keyspace_id()};
  for (const PartitionPlacement& placement : keyspace.partitions()) {
    open.mark += nodes.BytesOf(placement);
  }
  open.task.set_kind(kv::v1::TASK_KIND_RESTORE);
  open.task.set_keyspace(std::string(RealName(keyspace.name())));
  open.task.set_waits_for(
      fmt::format("it stays hidden until its restore or clone ends. If none runs, the same restore "
                  "command continues it, and `kvctl keyspace purge {}` discards it",
                  keyspace.name()));
  return open;
}

OpenTask TaskOfReadReplicas(const Keyspace& keyspace, uint64_t partitions) {
  OpenTask open = TaskOfQueue(keyspace, partitions);
  open.round = 1;
  open.task.set_unit("partitions");
  open.task.set_waits_for(
      "their read replicas are being added, filled or dropped, which needs most of their voters");
  return open;
}

OpenTask TaskOfBlocked(const TaskSurvey::Blocked& blocked) {
  OpenTask open{.subject = blocked.group_id};
  open.task.set_kind(kv::v1::TASK_KIND_HELD_UP);
  if (!blocked.partition.keyspace.empty()) {
    open.task.set_keyspace(blocked.partition.keyspace);
    open.task.set_partition(blocked.partition.partition);
  }
  open.task.mutable_to_nodes()->Assign(blocked.without_room.begin(), blocked.without_room.end());
  open.task.set_waits_for(blocked.partition.why);
  open.task.set_stuck(true);
  return open;
}

}  // namespace

TaskSurvey SurveyTasks(const ClusterView& view, const NodeObservations& observed,
                       const std::vector<BlockedPartition>& blocked, bool awaits_upgrade) {
  const ClusterState& state = view.state();
  const NodeConditions nodes(state, observed);
  TaskSurvey survey{.awaits_upgrade = awaits_upgrade};
  const auto count = [&survey](NodeId node) { ++survey.drains[node].replicas; };
  const PartitionPlacement meta = *PlacementOf(state, kMetaGroup.value());
  ForDrainedOf(meta, nodes, count);
  for (const Keyspace& keyspace : state.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      ForDrainedOf(placement, nodes, count);
      if (!placement.coming().empty()) {
        survey.moves.push_back({.keyspace = &keyspace, .placement = &placement});
      }
    }
  }
  for (const BlockedPartition& each : blocked) {
    // The entry may come from an earlier state, which had other keyspaces.
    const Keyspace* const keyspace = FindKeyspace(view.state(), each.keyspace);
    const auto partition = static_cast<int>(each.partition);
    if (each.keyspace.empty()) {
      SurveyBlocked(nullptr, meta, each, nodes, &survey);
    } else if (keyspace != nullptr && partition < keyspace->partitions_size()) {
      SurveyBlocked(keyspace, keyspace->partitions(partition), each, nodes, &survey);
    }
  }
  SurveyNodesToReplace(state, observed, &survey);
  const DiskCapacities disks(state, observed);
  for (auto& [node, drain] : survey.drains) {
    if (drain.dropped.empty() && disks.IsTight()) {
      drain.dropped = KeptForUsers(state);
    }
  }
  const ClusterNeeds needs = NeedsOf(nodes, disks);
  const std::vector<Replacement> replacements = ReplacementsFor(nodes, needs);
  SurveyQueued(replacements, nodes, &survey);
  SurveyReadReplicas(ReadReplicaStepsFor(nodes, needs, replacements), nodes, &survey);
  if (state.settings().balance() && !AnyCanBegin(replacements)) {
    const BalancePlan plan = BalancePlanFor(state, observed, disks);
    survey.balance_moves = plan.moves;
    survey.balance_leaders = plan.leader_changes;
    survey.why_not_balancing = WhyNotBalancing(state, observed, replacements);
  }
  return survey;
}

std::vector<OpenTask> OpenTasks(const ClusterView& view, const NodeObservations& observed,
                                const TaskSurvey& survey, const AwaitedNodes& awaited) {
  const ClusterState& state = view.state();
  const NodeConditions nodes(state, observed);
  std::vector<OpenTask> tasks;
  for (const auto& [node, drain] : survey.drains) {
    tasks.push_back(TaskOfDrain(node, drain, nodes.ObservationOf(node).replaced));
  }
  for (const auto& [node, replicas] : survey.to_replace) {
    tasks.push_back(TaskOfAbsence(state, node, replicas, survey));
  }
  if (survey.balance_moves + survey.balance_leaders > 0) {
    tasks.push_back(TaskOfBalancing(survey));
  }
  for (const Keyspace& keyspace : state.keyspaces()) {
    if (keyspace.has_change()) {
      tasks.push_back(TaskOfChange(state, keyspace, awaited(keyspace), nodes));
    }
    if (IsRestoring(keyspace)) {
      tasks.push_back(TaskOfRestore(keyspace, nodes));
    }
    if (const auto queued = survey.queued.find(keyspace.keyspace_id());
        queued != survey.queued.end()) {
      tasks.push_back(TaskOfQueue(keyspace, queued->second));
    }
    if (const auto open = survey.read_replicas.find(keyspace.keyspace_id());
        open != survey.read_replicas.end()) {
      tasks.push_back(TaskOfReadReplicas(keyspace, open->second.size()));
    }
  }
  if (!state.meta_coming().empty()) {
    tasks.push_back(TaskOfMove(nullptr, *PlacementOf(state, kMetaGroup.value()), nodes));
  }
  for (const GroupPlace& move : survey.moves) {
    tasks.push_back(TaskOfMove(move.keyspace, *move.placement, nodes));
  }
  for (const TaskSurvey::Blocked& blocked : survey.blocked) {
    tasks.push_back(TaskOfBlocked(blocked));
  }
  return tasks;
}

}  // namespace quorate
