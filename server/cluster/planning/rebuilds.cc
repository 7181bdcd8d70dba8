#include "server/cluster/planning/rebuilds.h"

#include <utility>

#include "fmt/format.h"
#include "server/cluster/planning/move_end.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using internal::v1::BeginMove;
using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;
using Replicas = google::protobuf::RepeatedPtrField<ReplicaRef>;

// The replica to rebuild, if its group can work without it.
struct RebuildCandidate {
  const ReplicaRef* replica = nullptr;  // null: none
  bool votes = false;
  bool fits = false;  // on its disk
  int others_voting = 0;
  int sound = 0;
};

// If `only` is set, no other replica may be chosen. Replicas that fit on their disks come first.
template <class Fits>
RebuildCandidate ChooseRebuildCandidate(const Replicas& replicas, const ReplicaRef* only,
                                        const NodeConditions& nodes, const Fits& fits) {
  RebuildCandidate candidate;
  for (const ReplicaRef& replica : replicas) {
    if (!nodes.ObservationOf(replica).IsAvailable()) {
      continue;
    }
    const bool votes = nodes.ObservationOf(replica).reported && nodes.Votes(replica);
    candidate.others_voting += votes ? 1 : 0;
    candidate.sound += nodes.IsSound(replica) ? 1 : 0;
    const bool may_leave = only == nullptr || only->incarnation() == replica.incarnation();
    if (nodes.IsDamaged(replica) && may_leave && !nodes.IsDrained(replica) &&
        (candidate.replica == nullptr ||
         (fits(replica) == candidate.fits ? candidate.votes : !candidate.fits))) {
      candidate.fits = fits(replica);
      candidate.replica = &replica;
      candidate.votes = votes;
    }
  }
  candidate.others_voting -= candidate.votes ? 1 : 0;
  return candidate;
}

}  // namespace

Rebuild RebuildOf(const kv::v1::Keyspace* keyspace, const PartitionPlacement& placement,
                  const NodeConditions& nodes, const DiskCapacities& disks) {
  // While another move is open, only its incoming replica may be replaced.
  const ReplicaRef* const only = Retractable(placement);
  const bool open = placement.coming_size() > 0;
  if (open && only == nullptr) {
    return {};
  }
  const Replicas& replicas = open ? placement.coming() : placement.replicas();
  const RebuildCandidate candidate =
      ChooseRebuildCandidate(replicas, only, nodes, [&](const ReplicaRef& replica) {
        return disks.FitsRebuild(NodeId(replica.node_id()), placement.group_id());
      });
  if (candidate.replica == nullptr) {
    return {};
  }
  BeginMove begin;
  begin.set_group_id(placement.group_id());
  begin.set_placement_epoch(placement.epoch());
  begin.add_leaving(candidate.replica->incarnation());
  begin.add_to_nodes(candidate.replica->node_id());
  std::string why;
  if (replicas.size() <= 2) {
    why =
        "there are too few replicas to rebuild in place. Move it to another node (kvctl partition "
        "move)";
  } else if (keyspace != nullptr && IsQuorum(*keyspace)) {
    why = WhyMoveCannotEnd(keyspace, AsBegun(keyspace, placement, begin), nodes);
  } else if (candidate.sound == 0 || candidate.others_voting <= replicas.size() / 2) {
    why =
        "the other available replicas form no majority that includes a healthy one: bring back the "
        "nodes that are down";
  }
  if (why.empty() && !candidate.fits) {
    why =
        "its disk is too full for a second copy. Free space there, or move it to another node "
        "(kvctl partition move)";
  }
  if (why.empty()) {
    return {.begin = std::move(begin)};
  }
  return {.why_not = fmt::format("its replica on node {} is damaged, and cannot be rebuilt: {}",
                                 candidate.replica->node_id(), why)};
}

}  // namespace quorate
