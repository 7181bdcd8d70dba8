#include "server/admin/balance_status.h"

#include <algorithm>
#include <vector>

#include "server/cluster/planning/balancing.h"
#include "server/cluster/planning/reconciler.h"
#include "server/placement/load_bounds.h"

namespace quorate {
namespace {

bool AnyMoveIsOpen(const internal::v1::ClusterState& state) {
  return !state.meta_coming().empty() ||
         std::ranges::any_of(state.keyspaces(), [](const kv::v1::Keyspace& keyspace) {
           return std::ranges::any_of(keyspace.partitions(),
                                      [](const auto& each) { return !each.coming().empty(); });
         });
}

}  // namespace

kv::v1::GetBalanceResponse BalanceStatusOf(const internal::v1::ClusterState& state,
                                           NodeObservations observed) {
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    observed.try_emplace(NodeId(record.node().node_id()), NodeObservation{.changed_lately = true});
  }
  const NodeConditions nodes(state, observed);
  const DiskCapacities disks(state, observed);
  const std::vector<Replacement> replacements = ReplacementsFor(nodes, NeedsOf(nodes, disks));
  const BalancePlan plan = BalancePlanFor(state, observed, disks);
  kv::v1::GetBalanceResponse response;
  *response.mutable_settings() = state.settings();
  for (const PlannedLoad& load : plan.loads) {
    kv::v1::NodeLoad& node = *response.add_nodes();
    node.set_node_id(load.node_id.value());
    node.set_replicas(load.replicas);
    node.set_replicas_min(load.least);
    node.set_replicas_max(load.most);
    node.set_leaders(load.leaders);
    node.set_leaders_min(LeastFor(load.leader_share));
    node.set_leaders_max(MostFor(load.leader_share));
  }
  response.set_moves_left(plan.moves);
  response.set_leaders_left(plan.leader_changes);
  response.set_waits_for(WhyNotBalancing(state, observed, replacements));
  const bool has_work = state.settings().balance() && plan.moves + plan.leader_changes > 0;
  const bool is_due = std::ranges::any_of(
      replacements, [](const Replacement& each) { return each.begin || !each.why_not.empty(); });
  response.set_finished(!has_work && !is_due && !AnyMoveIsOpen(state) &&
                        !MetaStep(state, observed, disks) &&
                        AwaitedNodesOf(state, observed).empty());
  return response;
}

}  // namespace quorate
