#include "tests/sim/workloads/rivals_judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate::sim {
namespace {

using AgreedState = internal::v1::ClusterState;
using WishKind = ClusterWish::Kind;

// A change may be answered when it is committed, and no node shows it yet.
constexpr uint64_t kEpochsUnshownMax = 3;
constexpr int kMetaVotersLeast = 3;

const kv::v1::PartitionPlacement* PlacementFor(const ClusterWish& wish, const AgreedState& state) {
  const kv::v1::Keyspace* const keyspace = FindKeyspace(state, wish.keyspace);
  const auto number = static_cast<int>(wish.partition);
  return keyspace == nullptr || number >= keyspace->partitions_size()
             ? nullptr
             : &keyspace->partitions(number);
}

bool IsDrainedIn(const AgreedState& state, uint64_t node_id) {
  const internal::v1::NodeRecord* const record = FindNode(state, NodeId(node_id));
  return record != nullptr && record->node().drained();
}

bool IsSo(const ClusterWish& wish, const AgreedState& state) {
  const kv::v1::Keyspace* const keyspace = FindKeyspace(state, wish.keyspace);
  const kv::v1::PartitionPlacement* const placement = PlacementFor(wish, state);
  switch (wish.kind) {
    case WishKind::kDrain:
      return IsDrainedIn(state, wish.node);
    case WishKind::kUndrain:
      return !IsDrainedIn(state, wish.node);
    case WishKind::kMove: {
      if (placement == nullptr) {
        return false;
      }
      const auto& target =
          placement->coming().empty() ? placement->replicas() : placement->coming();
      return ReplicaOn(NodeId(wish.to_node), target) != nullptr &&
             ReplicaOn(NodeId(wish.node), target) == nullptr;
    }
    case WishKind::kCancel:
      return placement != nullptr && (placement->coming().empty() || WasCancelled(*placement));
    case WishKind::kCreate:
      return keyspace != nullptr && keyspace->policy().replicas() == wish.replicas &&
             IsQuorum(*keyspace) == wish.quorum;
    case WishKind::kDrop:
      return keyspace == nullptr;
    case WishKind::kAlter:
      return keyspace != nullptr &&
             (keyspace->has_change() ? keyspace->change().to() : keyspace->policy())
                     .value_bytes_max() == wish.value_bytes_max;
  }
  return false;
}

// It became so between the two, and only a call with this wish can have made it so. The cluster
// itself cancels moves and moves what is on drained nodes; lost nodes are drained by who
// repairs.
bool WasGranted(const ClusterWish& wish, const AgreedState& before, const AgreedState& after) {
  if (wish.kind == WishKind::kCancel || IsSo(wish, before) || !IsSo(wish, after)) {
    return false;
  }
  if (wish.kind == WishKind::kDrain) {
    return !HasSuccessor(after, FindNode(after, NodeId(wish.node))->node());
  }
  if (wish.kind != WishKind::kMove) {
    return true;
  }
  const kv::v1::PartitionPlacement* const was = PlacementFor(wish, before);
  return after.epoch() == before.epoch() + 1 && was != nullptr && was->coming().empty() &&
         ReplicaOn(NodeId(wish.node), was->replicas()) != nullptr &&
         ReplicaOn(NodeId(wish.to_node), was->replicas()) == nullptr &&
         !IsDrainedIn(before, wish.node);
}

bool IsDoneInVain(const WishCall& call, const ShownStates& states) {
  const uint64_t last = std::min(call.ended_at + kEpochsUnshownMax, states.rbegin()->first);
  for (uint64_t epoch = call.begun_at; epoch <= last; ++epoch) {
    const auto state = states.find(epoch);
    if (state == states.end() || IsSo(call.wish, state->second)) {
      return false;
    }
  }
  return true;
}

bool MayHaveMade(const WishCall& call, uint64_t before, uint64_t after) {
  const bool was_over = call.outcome == client::Outcome::kDone && !call.repeated &&
                        call.ended_at + kEpochsUnshownMax <= before;
  return call.begun_at < after && call.outcome != client::Outcome::kNotDone && !was_over;
}

void JudgeCauses(const AgreedState& before, const AgreedState& after,
                 const std::vector<WishCall>& calls, std::set<std::string>* wrong) {
  for (const WishCall& call : calls) {
    if (call.begun_at < after.epoch() && WasGranted(call.wish, before, after) &&
        std::none_of(
            calls.begin(), calls.end(),
            [&](const WishCall& other) {
              return other.wish == call.wish && MayHaveMade(other, before.epoch(), after.epoch());
            })) {
      wrong->insert(
          fmt::format("a change that is told as not done, or as over, was made: {}, epoch {}",
                      ToText(call.wish), after.epoch()));
    }
  }
}

// Nodes that a removal takes are gone whether there is room or not.
uint32_t CountTakers(const AgreedState& state, const AgreedState& removals_as_of) {
  return static_cast<uint32_t>(
      std::count_if(state.nodes().begin(), state.nodes().end(), [&](const auto& record) {
        const auto* const later = FindNode(removals_as_of, NodeId(record.node().node_id()));
        return !record.node().drained() && (later == nullptr || !later->node().removed());
      }));
}

void JudgeRoom(const AgreedState& before, const AgreedState& after, std::set<std::string>* wrong) {
  const uint32_t left = CountTakers(after, after);
  for (const kv::v1::Keyspace& keyspace : after.keyspaces()) {
    const uint32_t replicas = keyspace.policy().replicas();
    if (left < replicas && CountTakers(before, after) >= replicas) {
      wrong->insert(
          fmt::format("drains beyond room: {} nodes are left for {} replicas of {}, epoch {}", left,
                      replicas, keyspace.name(), after.epoch()));
    }
  }
}

std::string WhatPlacementLacks(const AgreedState& state,
                               const kv::v1::PartitionPlacement& placement, int least, int most) {
  if (!placement.coming().empty()) {
    return "is moving";
  }
  std::set<uint64_t> nodes;
  for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
    if (IsDrainedIn(state, replica.node_id())) {
      return fmt::format("has a replica on node {}, which is drained", replica.node_id());
    }
    nodes.insert(replica.node_id());
  }
  const auto has = static_cast<int>(nodes.size());
  return has >= least && has <= most && has == placement.replicas_size()
             ? ""
             : fmt::format("has {} replicas on {} nodes", placement.replicas_size(), has);
}

}  // namespace

std::string ToText(const ClusterWish& wish) {
  switch (wish.kind) {
    case WishKind::kDrain:
      return fmt::format("drain node id {}", wish.node);
    case WishKind::kUndrain:
      return fmt::format("undrain node id {}", wish.node);
    case WishKind::kMove:
      return fmt::format("move {}/{} from node id {} to {}", wish.keyspace, wish.partition,
                         wish.node, wish.to_node);
    case WishKind::kCancel:
      return fmt::format("cancel the move of {}/{}", wish.keyspace, wish.partition);
    case WishKind::kCreate:
      return fmt::format("create {}, {} with {} replicas", wish.keyspace,
                         wish.quorum ? "quorum" : "raft", wish.replicas);
    case WishKind::kDrop:
      return "drop " + wish.keyspace;
    case WishKind::kAlter:
      return fmt::format("alter {} to values of {} bytes", wish.keyspace, wish.value_bytes_max);
  }
  return "";
}

bool HasSuccessor(const AgreedState& state, const kv::v1::Node& node) {
  return std::any_of(state.nodes().begin(), state.nodes().end(), [&node](const auto& other) {
    return other.node().address() == node.address() && other.node().node_id() > node.node_id();
  });
}

std::vector<std::string> JudgeRivals(const ShownStates& states,
                                     const std::vector<WishCall>& calls) {
  if (states.empty()) {
    return {};
  }
  std::set<std::string> wrong;
  for (const WishCall& call : calls) {
    if (call.outcome == client::Outcome::kDone && IsDoneInVain(call, states)) {
      wrong.insert(fmt::format("a change is told as done, and was never so: {}, epochs {} to {}",
                               ToText(call.wish), call.begun_at, call.ended_at));
    }
  }
  for (auto after = std::next(states.begin()); after != states.end(); ++after) {
    JudgeCauses(std::prev(after)->second, after->second, calls, &wrong);
    JudgeRoom(std::prev(after)->second, after->second, &wrong);
  }
  return {wrong.begin(), wrong.end()};
}

std::string WhatIsUnfinished(const AgreedState& state) {
  const std::string meta = WhatPlacementLacks(
      state, PlacementOf(state, 0).value_or(kv::v1::PartitionPlacement()),
      std::min(kMetaVotersLeast, static_cast<int>(CountTakers(state, state))), state.nodes_size());
  if (!meta.empty()) {
    return "the meta group " + meta;
  }
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    // Purges of tombstones come again and again, and change no policy.
    if (keyspace.has_change() && !SamePolicy(keyspace.change().from(), keyspace.change().to())) {
      return fmt::format("the policy of {} is changing", keyspace.name());
    }
    const auto replicas = static_cast<int>(keyspace.policy().replicas());
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      const std::string lacks = WhatPlacementLacks(state, placement, replicas, replicas);
      if (!lacks.empty()) {
        return fmt::format("{}/{} {}", keyspace.name(), placement.partition(), lacks);
      }
    }
  }
  return "";
}

}  // namespace quorate::sim
