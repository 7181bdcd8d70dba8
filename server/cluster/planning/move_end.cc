#include "server/cluster/planning/move_end.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>

#include "fmt/format.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/former_owners.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

// A placeholder incarnation, above all real ones.
constexpr uint64_t kPlaceholderIncarnation = std::numeric_limits<uint64_t>::max() / 2;

bool IsIn(const ReplicaRef& replica, const Replicas& replicas) {
  return std::any_of(replicas.begin(), replicas.end(), [&replica](const ReplicaRef& other) {
    return other.incarnation() == replica.incarnation();
  });
}

// Returns whether it is being replaced on its own node. A Raft replica loses its log at that point.
bool IsRebuilt(const ReplicaRef& replica, const Replicas& coming) {
  const ReplicaRef* const here = ReplicaOn(NodeId(replica.node_id()), coming);
  return here != nullptr && here->incarnation() != replica.incarnation();
}

// Returns the nodes of the replicas that fail `is_well`.
template <class Predicate>
std::vector<NodeId> NodesWithout(const Replicas& replicas, const Predicate& is_well) {
  std::vector<NodeId> nodes;
  for (const ReplicaRef& replica : replicas) {
    if (!is_well(replica)) {
      nodes.emplace_back(replica.node_id());
    }
  }
  return nodes;
}

std::string WhyNoMajority(const Replicas& replicas, const PartitionPlacement& moving,
                          const NodeConditions& nodes) {
  const std::vector<NodeId> missing = NodesWithout(replicas, [&](const ReplicaRef& replica) {
    return nodes.Votes(replica) && !IsRebuilt(replica, moving.coming());
  });
  if (missing.size() * 2 < static_cast<size_t>(replicas.size())) {
    return "";
  }
  const bool any_left =
      std::any_of(replicas.begin(), replicas.end(),
                  [&nodes](const ReplicaRef& replica) { return !nodes.IsRemoved(replica); });
  if (!any_left && !moving.read_replicas().empty()) {
    return fmt::format(
        "all its voters were on {}, removed since: kvctl cluster recover --all goes on from a read "
        "replica",
        NamesOf(missing));
  }
  if (!any_left) {
    return fmt::format(
        "all its replicas were on {}, removed since: what they held is lost, and kvctl "
        "cluster recover --all restarts it empty",
        NamesOf(missing));
  }
  return fmt::format(
      "it has no majority without {}: bring a node back, or see kvctl partition recover",
      NamesOf(missing));
}

std::string WhyTooFewOwners(const Keyspace& keyspace, const PartitionPlacement& moving,
                            const NodeConditions& nodes) {
  std::set<uint64_t> too_few;
  for (const FormerOwnersNeeded& needed : FormerOwnersNeededBy(nodes.state(), keyspace, moving)) {
    size_t readable = 0;
    size_t refusing = 0;
    for (const ReplicaRef& owner : moving.replicas()) {
      if (needed.among.contains(owner.incarnation())) {
        readable += nodes.IsFit(owner) ? 1 : 0;
        // A damaged owner rejects all requests, so it counts too.
        refusing += nodes.ObservationOf(owner).IsAvailable() ? 1 : 0;
      }
    }
    if (readable < needed.to_read || refusing < needed.to_refuse) {
      too_few.insert(needed.among.begin(), needed.among.end());
    }
  }
  const ReplicaRef* const leaving = LeavingBufferedOwner(keyspace, moving);
  const bool awaits_leaving =
      leaving != nullptr && !nodes.IsFit(*leaving) &&
      (nodes.ObservationOf(*leaving).replaced || (!nodes.IsDrained(*leaving) && !moving.pinned()));
  if (too_few.empty() && !awaits_leaving) {
    return "";
  }
  const std::vector<NodeId> missing = NodesWithout(moving.replicas(), [&](const ReplicaRef& owner) {
    return nodes.IsFit(owner) || nodes.IsRemoved(owner) ||
           (!awaits_leaving && !too_few.contains(owner.incarnation()));
  });
  return fmt::format(
      "acknowledged writes may be on {} alone: bring it back intact, or remove it (kvctl node "
      "remove)",
      NamesOf(missing));
}

}  // namespace

std::string NamesOf(std::vector<NodeId> nodes) {
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  std::string names = nodes.size() == 1 ? "node " : "nodes ";
  for (size_t i = 0; i < nodes.size(); ++i) {
    names += i == 0 ? "" : i + 1 == nodes.size() ? " and " : ", ";
    names += fmt::to_string(nodes[i].value());
  }
  return names;
}

PartitionPlacement AsBegun(const Keyspace* keyspace, const PartitionPlacement& placement,
                           const internal::v1::BeginMove& begin) {
  if (placement.coming().empty()) {
    return WithMove(placement, begin, kPlaceholderIncarnation);
  }
  PartitionPlacement settled = placement;
  *settled.mutable_replicas() = placement.coming();
  settled.clear_coming();
  PartitionPlacement begun = WithMove(settled, begin, kPlaceholderIncarnation);
  const bool is_quorum = keyspace != nullptr && IsQuorum(*keyspace);
  const bool goes_on_from_coming =
      WasCancelled(placement) || (!is_quorum && Rebuilt(placement) != nullptr);
  if (!goes_on_from_coming) {
    *begun.mutable_replicas() = placement.replicas();
  }
  return begun;
}

std::string WhyMoveCannotEnd(const Keyspace* keyspace, const PartitionPlacement& moving,
                             const NodeConditions& nodes) {
  const std::vector<NodeId> lost = NodesWithout(moving.coming(), [&](const ReplicaRef& replica) {
    return nodes.IsFit(replica) || IsIn(replica, moving.replicas());
  });
  const bool is_quorum = keyspace != nullptr && IsQuorum(*keyspace);
  if (!lost.empty() && !is_quorum && nodes.IsDrained(*ReplicaOn(lost.front(), moving.coming()))) {
    // The operator has given that node up already, and another target would not help.
    if (std::string why = WhyNoMajority(moving.replicas(), moving, nodes); !why.empty()) {
      return why;
    }
  }
  if (!lost.empty() && nodes.ObservationOf(lost.front()).disk.failed) {
    return fmt::format(
        "a replica is moving to node {}, whose disk has failed: fix the disk and restart the node, "
        "or drain it (kvctl node drain)",
        lost.front().value());
  }
  if (!lost.empty()) {
    return fmt::format(
        "a replica is moving to {}, which is unavailable or damaged: bring it back, or drain it "
        "(kvctl node drain)",
        NamesOf(lost));
  }
  if (is_quorum) {
    // An owner that takes its old place again has nothing to fetch.
    return WasCancelled(moving) ? "" : WhyTooFewOwners(*keyspace, moving, nodes);
  }
  // The state does not say which configuration the group's log has reached. So even a cancelled
  // move must have both majorities, although it may need only one.
  std::string why = WhyNoMajority(moving.coming(), moving, nodes);
  if (why.empty()) {
    why = WhyNoMajority(moving.replicas(), moving, nodes);
  }
  const bool only_leave =
      std::all_of(moving.coming().begin(), moving.coming().end(),
                  [&](const ReplicaRef& replica) { return IsIn(replica, moving.replicas()); });
  const auto can_be_copied = [&](const ReplicaRef& replica) {
    return nodes.IsFit(replica) && !IsRebuilt(replica, moving.coming());
  };
  if (why.empty() && !only_leave &&
      std::none_of(moving.replicas().begin(), moving.replicas().end(), can_be_copied)) {
    why = "no available replica is healthy enough to copy from";
  }
  return why;
}

const ReplicaRef* IncomingToReplace(const Keyspace* keyspace, const PartitionPlacement& moving,
                                    const NodeConditions& nodes) {
  const ReplicaRef* const incoming = Retractable(moving);
  if (incoming == nullptr || nodes.IsFit(*incoming) || !nodes.IsDrained(*incoming)) {
    return nullptr;
  }
  // The group may have switched its voters already, without having reported it.
  const auto others = std::ranges::count_if(moving.coming(), [&](const ReplicaRef& replica) {
    return &replica != incoming && nodes.Votes(replica);
  });
  const bool may_be_needed = (keyspace == nullptr || !IsQuorum(*keyspace)) &&
                             !nodes.IsRemoved(*incoming) && 2 * others <= moving.coming_size();
  return may_be_needed ? nullptr : incoming;
}

}  // namespace quorate
