#include "server/admin/last_copies.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

void AddLastCopies(const internal::v1::ClusterState& state, const NodeObservations& observed,
                   NodeId node, kv::v1::DrainNodeResponse* response) {
  std::set<uint64_t> given_up = {node.value()};
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (record.node().removed()) {
      given_up.insert(record.node().node_id());
    }
  }
  const NodeConditions nodes(state, observed);
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      const bool has_one = HoldsReplica(node, placement);
      // Cancelling a move exchanges its two sides.
      const auto& copies = WasCancelled(placement) ? placement.coming() : placement.replicas();
      const kv::v1::ReplicaRef* const rebuilt = has_one ? Rebuilt(placement) : nullptr;
      const auto is_left = [&](const kv::v1::ReplicaRef& replica) {
        return !given_up.contains(replica.node_id()) && !nodes.IsDamaged(replica) &&
               (rebuilt == nullptr || rebuilt->node_id() != replica.node_id());
      };
      if (!has_one || !RulesOf(keyspace).has_user_data || IsBeingErased(keyspace) ||
          std::any_of(copies.begin(), copies.end(), is_left) ||
          std::ranges::any_of(placement.read_replicas(), [&](const auto& each) {
            return is_left(each) && nodes.IsFilled(each);
          })) {
        continue;
      }
      response->set_last_copies_total(response->last_copies_total() + 1);
      if (response->last_copies_size() < kLastCopiesNamedMax) {
        kv::v1::PartitionName* const name = response->add_last_copies();
        name->set_keyspace(keyspace.name());
        name->set_partition(placement.partition());
      }
    }
  }
}

}  // namespace quorate
