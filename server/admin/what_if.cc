#include "server/admin/what_if.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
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
  const size_t stand_ins =
      IsSloppy(policy) ? nodes.FreeFor(policy, placement.replicas()).size() : 0;
  const uint32_t owners = OwnersIn(size, policy.replicas());
  return Reaches(placement, nodes,
                 [&](int /*size*/) { return owners - std::min<size_t>(owners, stand_ins); });
}

// Counts the unavailable replicas in a region, or in all if it is empty.
uint32_t LostIn(std::string_view region, const PartitionPlacement& placement,
                const NodeConditions& nodes) {
  return static_cast<uint32_t>(
      std::ranges::count_if(placement.replicas(), [&](const auto& replica) {
        return !nodes.ObservationOf(replica).IsAvailable() &&
               (region.empty() || nodes.RegionOf(replica) == region);
      }));
}

// What one partition would still do.
struct Service {
  bool readable = false;
  bool writable = false;
  bool may_lose_writes = false;
};

// Also adds the regions without a majority to `stopped`.
Service ServiceByRegion(const kv::v1::KeyspacePolicy& policy, const PartitionPlacement& placement,
                        const NodeConditions& nodes, std::set<std::string>* stopped) {
  int serving = 0;
  int losing = 0;
  for (const kv::v1::RegionCount& region : policy.regions()) {
    const uint32_t lost = LostIn(region.name(), placement, nodes);
    losing += 2 * lost > region.replicas() ? 1 : 0;
    if (2 * lost < region.replicas()) {
      ++serving;
    } else {
      stopped->insert(region.name());
    }
  }
  const auto serves = [&](kv::v1::QuorumSize size) {
    return size == kv::v1::QUORUM_SIZE_LOCAL ? serving > 0 : serving == policy.regions_size();
  };
  return {.readable = serves(policy.read_quorum()),
          .writable = serves(policy.write_quorum()),
          .may_lose_writes = policy.write_quorum() == kv::v1::QUORUM_SIZE_LOCAL
                                 ? losing > 0
                                 : losing == policy.regions_size()};
}

Service ServiceOfOwners(const kv::v1::KeyspacePolicy& policy, const PartitionPlacement& placement,
                        const NodeConditions& nodes) {
  Service service{.readable = HasQuorum(policy, policy.read_quorum(), placement, nodes),
                  .writable = HasQuorum(policy, policy.write_quorum(), placement, nodes),
                  .may_lose_writes = LostIn("", placement, nodes) >=
                                     OwnersIn(policy.write_quorum(), policy.replicas())};
  if (policy.atomic()) {  // a write reads first, and a read may write back
    service.readable = service.writable = service.readable && service.writable;
  }
  return service;
}

void Count(const kv::v1::Keyspace& keyspace, const PartitionPlacement& placement,
           const NodeConditions& nodes, std::set<std::string>* stopped,
           kv::v1::KeyspaceOutlook* outlook) {
  const kv::v1::KeyspacePolicy& policy = keyspace.policy();
  const uint32_t lost = LostIn("", placement, nodes);
  const auto replicas = static_cast<uint32_t>(placement.replicas_size());
  const bool any_left =
      lost < replicas ||
      std::ranges::any_of(
          placement.read_replicas(), [&nodes](const auto& each) { return nodes.Votes(each); });
  Service service{.writable = HasMajority(placement, nodes),
                  .may_lose_writes = 2 * lost > replicas};
  service.readable = service.writable || (any_left && (policy.read() == kv::v1::READ_MODE_ANY ||
                                                       policy.read() == kv::v1::READ_MODE_SESSION));
  if (IsQuorum(keyspace)) {
    service = HasRegionalQuorums(policy) ? ServiceByRegion(policy, placement, nodes, stopped)
                                         : ServiceOfOwners(policy, placement, nodes);
  }
  outlook->set_partitions(outlook->partitions() + 1);
  outlook->set_readable(outlook->readable() + (service.readable ? 1 : 0));
  outlook->set_writable(outlook->writable() + (service.writable ? 1 : 0));
  outlook->set_may_lose_writes(outlook->may_lose_writes() + (service.may_lose_writes ? 1 : 0));
  outlook->set_without_replica(outlook->without_replica() + (any_left ? 0 : 1));
  outlook->set_replicas_lost(outlook->replicas_lost() + lost);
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
  const std::map<NodeId, uint64_t> holders = ReplicaCounts(state);
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    NodeObservation& seen = observed[node];
    if (!seen.IsAvailable() && (holders.contains(node) || HoldsReadReplica(state, node))) {
      response.add_lost_nodes(node.value());
    }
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
    std::set<std::string> stopped;
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      Count(keyspace, placement, nodes, &stopped, outlook);
    }
    outlook->mutable_stopped_regions()->Assign(stopped.begin(), stopped.end());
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
