#include "tests/sim/workloads/move_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "proto/error_detail.h"
#include "tests/sim/cluster/node_repair.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

using client::ClusterState;
using client::Partition;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kOperatorName[] = "operator";
constexpr uint32_t kReplicas = 3;

bool Holds(const Partition& partition, uint64_t node_id) {
  const auto is_there = [node_id](const auto& replica) { return replica.node_id == node_id; };
  return std::any_of(partition.replicas.begin(), partition.replicas.end(), is_there) ||
         std::any_of(partition.coming.begin(), partition.coming.end(), is_there);
}

// Without those that are lost for good.
std::vector<client::Node> Present(const ClusterState& state) {
  std::vector<client::Node> present;
  for (const client::Node& node : state.nodes) {
    if (!IsReplaced(state, node)) {
      present.push_back(node);
    }
  }
  return present;
}

client::AdminOptions Within(Duration timeout) {
  client::AdminOptions options;
  options.timeout = timeout;
  return options;
}

}  // namespace

std::vector<Operation> DrawMoves(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kOperatorName, 1, &random);
  const auto below = [&](uint64_t bound) { return std::to_string(UniformBelow(random, bound)); };
  for (Operation& operation : operations) {
    operation.timeout = seconds(3);
    const uint64_t pick = UniformBelow(random, 100);
    const std::string partition = below(mix.partitions);
    if (mix.nodes <= kReplicas || pick < 30) {
      operation.words = {"transfer", partition, below(kReplicas)};
    } else if (pick < 42) {
      operation.words = {"drain", below(mix.nodes)};
    } else {
      operation.words = {"move", partition, below(kReplicas), below(mix.nodes - kReplicas),
                         Chance(random, 0.5) ? "cancel" : "wait"};
    }
  }
  return operations;
}

MoveWorkload::MoveWorkload(const WorkloadContext& context)
    : Workload(context),
      client_(context.scheduler, context.network, context.cluster, kOperatorName,
              context.cluster->Addresses(), context.scheduler->RandomFor(kOperatorName).Next()) {}

absl::StatusOr<MoveWorkload::Task> MoveWorkload::TaskOf(const Operation& operation) {
  const auto refused = absl::InvalidArgumentError("no such operation: " + ToText(operation));
  Task task{.verb = operation.words.front(), .numbers = {}, .timeout = operation.timeout};
  std::vector<std::string> numbers(operation.words.begin() + 1, operation.words.end());
  size_t wanted = task.verb == "transfer" ? 2 : 1;
  if (task.verb == "move") {
    wanted = 3;
    if (numbers.empty() || (numbers.back() != "cancel" && numbers.back() != "wait")) {
      return refused;
    }
    task.cancel = numbers.back() == "cancel";
    numbers.pop_back();
  } else if (task.verb != "transfer" && task.verb != "drain") {
    return refused;
  }
  for (const std::string& text : numbers) {
    const auto number = ParseNumber(text);
    if (!number.ok()) {
      return refused;
    }
    task.numbers.push_back(*number);
  }
  if (task.numbers.size() != wanted || operation.client != 1) {
    return refused;
  }
  return task;
}

absl::Status MoveWorkload::Begin(const Operation& operation) {
  const absl::StatusOr<Task> task = TaskOf(operation);
  if (!task.ok()) {
    return task.status();
  }
  if (under_way_ > 0) {
    ++tally_.passed_over;
    return absl::OkStatus();
  }
  ++under_way_;
  client_.core().GetClusterState(Within(seconds(2)),
                                 [this, task = *task](const client::ClusterStateResult& result) {
                                   --under_way_;
                                   CountRead(result.ok());
                                   if (!result.ok()) {
                                     return;
                                   }
                                   Note(result.state);
                                   if (!stopped()) {
                                     Act(result.state, task);
                                   }
                                 });
  return absl::OkStatus();
}

// What is open, and what has come to its end since the last look.
void MoveWorkload::Note(const ClusterState& state) {
  if (state.meta.epoch > meta_epoch_) {
    meta_epoch_ = state.meta.epoch;
    ++meta_moves_;
  }
  std::set<uint64_t> groups;
  for (const client::KeyspaceInfo& keyspace : state.keyspaces) {
    for (const Partition& partition : keyspace.partitions) {
      groups.insert(partition.group_id);
      if (!partition.coming.empty()) {
        open_[partition.group_id];
        continue;
      }
      const auto was_open = open_.find(partition.group_id);
      if (was_open == open_.end()) {
        continue;
      }
      ++finished_;
      owners_moved_ += keyspace.policy.replication == client::Replication::kQuorum ? 1 : 0;
      cancelled_ += was_open->second.cancelled ? 1 : 0;
      leader_removed_ += was_open->second.leader_leaves && !was_open->second.cancelled ? 1 : 0;
      open_.erase(was_open);
    }
  }
  // What was moving when its keyspace was dropped comes to no other end.
  std::erase_if(open_, [&](const auto& move) { return !groups.contains(move.first); });
}

void MoveWorkload::Act(const ClusterState& state, const Task& task) {
  if (task.verb == "drain") {
    const std::vector<client::Node> nodes = Present(state);
    const auto drained = std::find_if(nodes.begin(), nodes.end(),
                                      [](const client::Node& node) { return node.drained; });
    if (drained != nodes.end()) {
      Drain(drained->id, true, task.timeout);
    } else if (!nodes.empty()) {
      Drain(nodes[task.numbers[0] % nodes.size()].id, false, task.timeout);
    }
    return;
  }
  // Every third move is one of a quorum keyspace, where there is one.
  const bool quorum = task.verb == "move" && (task.numbers[0] + task.numbers[1]) % 3 == 0;
  // The same goes for moves and transfers, and a Redis keyspace.
  const bool is_for_redis = tally_.reads_ok % 3 == 0;
  const auto redis_routing =
      tally_.reads_ok % 2 == 0 ? client::Routing::kRedis : client::Routing::kRedisCluster;
  const client::KeyspaceInfo* keyspace = nullptr;
  for (const client::KeyspaceInfo& each : state.keyspaces) {
    if (each.name == context_.keyspace && keyspace == nullptr) {
      keyspace = &each;
    }
    if ((quorum && each.policy.replication == client::Replication::kQuorum) ||
        (is_for_redis && each.policy.routing == redis_routing)) {
      keyspace = &each;
    }
  }
  if (keyspace == nullptr || keyspace->partitions.empty()) {
    return;
  }
  const Partition& partition = keyspace->partitions[task.numbers[0] % keyspace->partitions.size()];
  if (partition.replicas.empty()) {
    return;
  }
  task.verb == "move" ? Move(state, keyspace->name, partition, task)
                      : Transfer(state, keyspace->name, partition, task);
}

// Asks `redirected_to` if that is not 0, and then follows no further redirect.
void MoveWorkload::Transfer(const ClusterState& state, const std::string& keyspace,
                            const Partition& partition, const Task& task, uint64_t redirected_to) {
  // A node names only the leaders of the partitions that it has a replica of.
  const auto known = state.leaders.find(partition.group_id);
  const uint64_t leader = redirected_to != 0             ? redirected_to
                          : known == state.leaders.end() ? partition.replicas.front().node_id
                                                         : known->second;
  const auto at = std::find_if(state.nodes.begin(), state.nodes.end(),
                               [leader](const client::Node& node) { return node.id == leader; });
  const uint64_t to = partition.replicas[task.numbers[1] % partition.replicas.size()].node_id;
  if (at == state.nodes.end() || to == at->id) {
    return;
  }
  ++under_way_;
  ++transfers_;
  client_.core().TransferLeader(
      at->address, {.keyspace = keyspace, .partition = partition.partition, .to_node = to},
      Within(task.timeout), [=, this](const client::TransferLeaderResult& result) {
        --under_way_;
        CountWrite(result.outcome);
        transfers_finished_ += result.ok() ? 1 : 0;
        if (traced()) {
          Trace(fmt::format("partition {} to be led by node id {}: {}", partition.partition, to,
                            result.status.ToString()));
        }
        const auto detail = DetailOf(result.status);
        if (detail && detail->leader().node_id() != 0 && redirected_to == 0 && !stopped()) {
          Transfer(state, keyspace, partition, task, detail->leader().node_id());
        }
      });
}

void MoveWorkload::Move(const ClusterState& state, const std::string& keyspace,
                        const Partition& partition, const Task& task) {
  const bool cancel = !partition.coming.empty();
  if (cancel && !task.cancel) {
    return;
  }
  client::PartitionMove move{.keyspace = keyspace, .partition = partition.partition};
  Open open{.cancelled = cancel};
  if (!cancel) {
    std::vector<uint64_t> others;
    for (const client::Node& node : Present(state)) {
      if (!Holds(partition, node.id) && !node.drained) {
        others.push_back(node.id);
      }
    }
    if (others.empty()) {
      return;
    }
    move.from_node = partition.replicas[task.numbers[1] % partition.replicas.size()].node_id;
    move.to_node = others[task.numbers[2] % others.size()];
    const auto leader = state.leaders.find(partition.group_id);
    open.leader_leaves = leader != state.leaders.end() && leader->second == move.from_node;
  }
  ++under_way_;
  client_.core().MovePartition(
      move, cancel, Within(task.timeout),
      [this, group = partition.group_id, open, move](const client::MovePartitionResult& result) {
        --under_way_;
        CountWrite(result.outcome);
        if (result.ok()) {
          open_[group] = open;
        }
        if (traced()) {
          Trace(fmt::format("move of partition {} {}: {}", move.partition,
                            open.cancelled ? "turned back" : "begun", result.status.ToString()));
        }
      });
}

void MoveWorkload::Drain(uint64_t node_id, bool undo, Duration timeout) {
  ++under_way_;
  drains_ += undo ? 0 : 1;
  client_.core().DrainNode(
      node_id, undo, Within(timeout), [this, node_id, undo](const client::DrainNodeResult& result) {
        --under_way_;
        CountWrite(result.outcome);
        if (traced()) {
          Trace(fmt::format("node id {} {}: {}", node_id, undo ? "no more drained" : "drained",
                            result.status.ToString()));
        }
      });
}

void MoveWorkload::Settle() {
  settling_ = true;
  Look();
}

void MoveWorkload::Look() {
  client_.core().GetClusterState(
      Within(seconds(2)), [this](const client::ClusterStateResult& result) {
        if (result.ok()) {
          Note(result.state);
          bool drained = false;
          for (const client::Node& node : Present(result.state)) {
            // Where it has drained nobody the drains are those of other workloads.
            if (!node.drained || drains_ == 0) {
              continue;
            }
            drained = true;
            Drain(node.id, true, seconds(3));
          }
          settling_ = drained || !open_.empty() || !result.state.meta.coming.empty();
        }
        if (!settling_) {
          return;
        }
        context_.scheduler->After(milliseconds(200), "operator waits", kNoNode, [this] { Look(); });
      });
}

void MoveWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["transfers"] += transfers_;
  (*counts)["transfer_finished"] += transfers_finished_;
  (*counts)["move_finished"] += finished_;
  (*counts)["move_cancelled"] += cancelled_;
  (*counts)["owners_moved"] += owners_moved_;
  (*counts)["leader_removed"] += leader_removed_;
  (*counts)["meta_moves"] += meta_moves_;
  (*counts)["drains"] += drains_;
}

}  // namespace quorate::sim
