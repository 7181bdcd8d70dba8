#include "server/admin/what_if.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/planning/balancing.h"
#include "server/cluster/planning/node_timers.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using kv::v1::PartitionPlacement;

absl::Status StopNodes(const ClusterState& state, const kv::v1::WhatIfRequest& request,
                       NodeObservations* observed) {
  for (const uint64_t node : request.node_ids()) {
    if (FindNode(state, NodeId(node)) == nullptr) {
      return InvalidField("node_ids", fmt::format("there is no node {}", node));
    }
    (*observed)[NodeId(node)].alive = false;
  }
  for (const std::string& zone : request.zones()) {
    bool found = false;
    for (const internal::v1::NodeRecord& record : state.nodes()) {
      if ((record.node().zone() + '/').starts_with(zone + '/')) {
        found = true;
        (*observed)[NodeId(record.node().node_id())].alive = false;
      }
    }
    if (!found) {
      return InvalidField("zones", "no node is in that zone; kvctl node list shows the zones");
    }
  }
  return absl::OkStatus();
}

// Returns whether `needed(size)` replicas take part, among the old ones and among the new.
template <class Needed>
bool Reaches(const PartitionPlacement& placement, const NodeConditions& nodes,
             const Needed& needed) {
  const auto enough = [&](const auto& replicas) {
    const auto there =
        std::ranges::count_if(replicas, [&nodes](const auto& each) { return nodes.Votes(each); });
    return replicas.empty() || static_cast<uint32_t>(there) >= needed(replicas.size());
  };
  return enough(placement.replicas()) && enough(placement.coming());
}

bool HasMajority(const PartitionPlacement& placement, const NodeConditions& nodes) {
  return Reaches(placement, nodes, [](int size) { return static_cast<uint32_t>(size) / 2 + 1; });
}

bool HasQuorum(const kv::v1::KeyspacePolicy& policy, kv::v1::QuorumSize size,
               const PartitionPlacement& placement, const NodeConditions& nodes) {
  const size_t stand_ins = IsSloppy(policy) ? nodes.FreeFor(placement.replicas()).size() : 0;
  const uint32_t owners = OwnersIn(size, policy.replicas());
  return Reaches(placement, nodes,
                 [&](int /*size*/) { return owners - std::min<size_t>(owners, stand_ins); });
}

void Count(const kv::v1::Keyspace& keyspace, const PartitionPlacement& placement,
           const NodeConditions& nodes, kv::v1::KeyspaceOutlook* outlook) {
  const kv::v1::KeyspacePolicy& policy = keyspace.policy();
  const auto lost = std::ranges::count_if(placement.replicas(), [&nodes](const auto& replica) {
    return !nodes.ObservationOf(replica).IsAvailable();
  });
  const bool any_left = lost < placement.replicas_size();
  bool writable = HasMajority(placement, nodes);
  bool readable = writable || (any_left && (policy.read() == kv::v1::READ_MODE_ANY ||
                                            policy.read() == kv::v1::READ_MODE_SESSION));
  if (IsQuorum(keyspace)) {
    readable = HasQuorum(policy, policy.read_quorum(), placement, nodes);
    writable = HasQuorum(policy, policy.write_quorum(), placement, nodes);
    if (policy.atomic()) {  // a write reads first, and a read may write back
      readable = writable = readable && writable;
    }
  }
  outlook->set_partitions(outlook->partitions() + 1);
  outlook->set_readable(outlook->readable() + (readable ? 1 : 0));
  outlook->set_writable(outlook->writable() + (writable ? 1 : 0));
  outlook->set_without_replica(outlook->without_replica() + (any_left ? 0 : 1));
  outlook->set_replicas_lost(outlook->replicas_lost() + static_cast<uint32_t>(lost));
}

// `obstacle` says why no replica can be rebuilt, or is empty.
void SetRepair(const ClusterState& state, const NodeObservations& observed,
               const std::string& obstacle, kv::v1::WhatIfResponse* response) {
  const uint64_t after_ms = state.settings().replace_after_ms();
  if (!response->meta_survives()) {
    response->set_repair("nothing is rebuilt until nodes return, or kvctl cluster recover --all");
  } else if (!obstacle.empty()) {
    response->set_repair("no replica can be rebuilt; " + obstacle);
  } else if (after_ms == 0) {
    response->set_repair("--replace-after is never, so copying waits for kvctl node drain");
  } else if (TooManyAreUnavailable(state, observed, ReplicaCounts(state))) {
    response->set_repair(
        "at least a third of the nodes is lost, so copying waits for kvctl node drain");
  } else {
    response->set_repairs_itself(true);
    response->set_repair(fmt::format("copying begins by itself after {} s", after_ms / 1000));
  }
}

}  // namespace

absl::StatusOr<kv::v1::WhatIfResponse> WhatIf(const ClusterState& state, NodeObservations observed,
                                              const kv::v1::WhatIfRequest& request) {
  RETURN_IF_ERROR(StopNodes(state, request, &observed));
  kv::v1::WhatIfResponse response;
  for (const auto& [node, replicas] : ReplicaCounts(state)) {
    if (!observed[node].IsAvailable()) {
      response.add_lost_nodes(node.value());
    }
  }
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    NodeObservation& seen = observed[NodeId(record.node().node_id())];
    seen.gone = !seen.alive;
    seen.replaced = !seen.IsAvailable() && !record.node().drained();
  }
  const NodeConditions nodes(state, observed);
  const auto meta = PlacementOf(state, kMetaGroup.value());
  response.set_meta_survives(meta && HasMajority(*meta, nodes));
  std::map<const kv::v1::Keyspace*, kv::v1::KeyspaceOutlook*> outlooks;
  kv::v1::KeyspaceOutlook unlisted;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    kv::v1::KeyspaceOutlook* const outlook = outlooks[&keyspace] =
        IsHidden(keyspace) ? &unlisted : response.add_keyspaces();
    outlook->set_keyspace(keyspace.name());
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      Count(keyspace, placement, nodes, outlook);
    }
  }
  const std::vector<Replacement> replacements = ReplacementsFor(state, observed);
  std::string obstacle;
  if (!replacements.empty() && !AnyCanBegin(replacements)) {
    const Replacement& first = replacements.front();
    obstacle = first.why_not.empty() ? ""
                                     : fmt::format("{}/{}: {}", first.keyspace->name(),
                                                   first.placement->partition(), first.why_not);
  }
  SetRepair(state, observed, obstacle, &response);
  for (const Replacement& replacement : replacements) {
    // Rank 0 leaves out the moves of replicas that still serve.
    if (replacement.begin && replacement.rank == 0 && response.meta_survives()) {
      kv::v1::KeyspaceOutlook& outlook = *outlooks.at(replacement.keyspace);
      outlook.set_replicas_to_copy(outlook.replicas_to_copy() + replacement.copies);
      outlook.set_bytes_to_copy(outlook.bytes_to_copy() +
                                replacement.copies * nodes.BytesOf(*replacement.placement));
    }
  }
  return response;
}

}  // namespace quorate
