#include "server/cluster/state/lineage.h"

#include <algorithm>
#include <map>
#include <string>

#include "fmt/format.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using internal::v1::Stretch;

bool SameStretch(const Stretch& a, const Stretch& b) {
  return a.first_epoch() == b.first_epoch() && a.origin() == b.origin();
}

bool HasForgottenStretches(const ClusterState& state) {
  return state.descent_size() >= kStretchesMax;
}

// How many stretches begin at that epoch or before it.
int StretchesUpTo(uint64_t epoch, const ClusterState& state) {
  return static_cast<int>(
      std::partition_point(state.descent().begin(), state.descent().end(),
                           [epoch](const Stretch& each) { return each.first_epoch() <= epoch; }) -
      state.descent().begin());
}

// The only possible check for states without stretches: new ones, and those that 0.1.0 stored.
bool GivesIdsAgain(const ClusterState& held, const ClusterState& offered) {
  return offered.next_node_id() < held.next_node_id() ||
         offered.next_keyspace_id() < held.next_keyspace_id() ||
         offered.next_incarnation() < held.next_incarnation() || offered.era() < held.era();
}

// Incarnations below it were given before the two histories parted, and mean the same in both.
uint64_t FirstIncarnationApart(const ClusterState& a, const ClusterState& b) {
  const auto behind = [](int stretches, const ClusterState& state) {
    return stretches < state.descent_size() ? state.descent(stretches).next_incarnation()
                                            : state.next_incarnation();
  };
  for (int in_a = a.descent_size(); in_a > 0; --in_a) {
    const int in_b = StretchesUpTo(a.descent(in_a - 1).first_epoch(), b);
    if (in_b > 0 && SameStretch(a.descent(in_a - 1), b.descent(in_b - 1))) {
      return std::min(behind(in_a, a), behind(in_b, b));
    }
  }
  return HasForgottenStretches(a) || HasForgottenStretches(b)
             ? 0
             : std::min(behind(0, a), behind(0, b));
}

// Maps the incarnation of each of the node's keyspace replicas to a readable name.
std::map<uint64_t, std::string> ReplicaNamesOn(NodeId node, const ClusterState& state) {
  std::map<uint64_t, std::string> names;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      for (const auto* replicas :
           {&placement.replicas(), &placement.coming(), &placement.read_replicas()}) {
        for (const kv::v1::ReplicaRef& replica : *replicas) {
          if (NodeId(replica.node_id()) == node) {
            names[replica.incarnation()] =
                fmt::format("partition {} of {}", placement.partition(), keyspace.name());
          }
        }
      }
    }
  }
  return names;
}

// All these checks pass if `held` is an ancestor of the recovered state.
absl::Status MayFollowRecovery(const ClusterState& held, const ClusterState& offered, NodeId self) {
  const auto refusal = [&offered](const std::string& what) {
    return absl::FailedPreconditionError(
        fmt::format("the cluster state was recovered (line {}) without the changes that {}",
                    offered.line(), what));
  };
  const internal::v1::NodeRecord* const was = FindNode(held, self);
  const internal::v1::NodeRecord* const is = FindNode(offered, self);
  if (is == nullptr || (was != nullptr && was->disk_id() != is->disk_id())) {
    return refusal("let this node in");
  }
  const uint64_t apart = FirstIncarnationApart(held, offered);
  const auto has = ReplicaNamesOn(self, held);
  // It would be deleted, and may be all that is left of its partition.
  if (const auto given = has.lower_bound(apart); given != has.end()) {
    return refusal(fmt::format("gave this node {}", given->second));
  }
  // The replica would restart empty under an id that has already voted and acknowledged writes. A
  // node that followed another recovery since the fork may have been on both sides, and cannot
  // know.
  const bool knows_its_past = held.next_incarnation() - apart < kIncarnationsLeap;
  for (const auto& [incarnation, name] : ReplicaNamesOn(self, offered)) {
    if ((incarnation < apart || !knows_its_past) && !has.contains(incarnation)) {
      return refusal(fmt::format("took, or may have taken, {} from this node", name));
    }
  }
  // The same applies to a removed node, which has deleted all its replicas.
  if (was != nullptr && was->node().removed() && !is->node().removed()) {
    return refusal("removed this node");
  }
  return absl::OkStatus();
}

}  // namespace

internal::v1::StateMark MarkOf(const ClusterState& state) {
  internal::v1::StateMark mark;
  mark.set_line(state.line());
  mark.set_epoch(state.epoch());
  if (!state.descent().empty()) {
    mark.set_first_epoch(state.descent().rbegin()->first_epoch());
    mark.set_origin(state.descent().rbegin()->origin());
  }
  return mark;
}

bool IsOutsideDescent(const internal::v1::StateMark& mark, const ClusterState& state) {
  if (mark.epoch() > state.epoch()) {
    return true;
  }
  const int stretches = StretchesUpTo(mark.epoch(), state);
  if (stretches == 0) {
    return mark.origin() != 0 && !HasForgottenStretches(state);
  }
  const Stretch& then = state.descent(stretches - 1);
  return then.first_epoch() != mark.first_epoch() || then.origin() != mark.origin();
}

void AddStretch(const Stretch& stretch, ClusterState* state) {
  auto* const descent = state->mutable_descent();
  if (!descent->empty() && SameStretch(*descent->rbegin(), stretch)) {
    return;
  }
  *descent->Add() = stretch;
  if (descent->size() > kStretchesMax) {
    descent->DeleteSubrange(0, 1);
  }
}

absl::Status MayFollow(const ClusterState& held, const ClusterState& offered, NodeId self) {
  if (offered.line() > held.line()) {
    return MayFollowRecovery(held, offered, self);
  }
  if (IsOutsideDescent(MarkOf(held), offered) || offered.line() < held.line() ||
      GivesIdsAgain(held, offered)) {
    return absl::FailedPreconditionError(
        fmt::format("the cluster state of epoch {} does not come from that of epoch {}, which this "
                    "node holds: one of them was made on a data directory that went back in time",
                    offered.epoch(), held.epoch()));
  }
  return absl::OkStatus();
}

}  // namespace quorate
