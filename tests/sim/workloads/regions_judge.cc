#include "tests/sim/workloads/regions_judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "proto/regions.h"
#include "raft/raft_core.h"
#include "raft/raft_node.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate::sim {

std::vector<std::string> RegionsJudge::Look() {
  const std::shared_ptr<const ClusterView> view = cluster_->NewestView();
  if (view != nullptr && (last_ == nullptr || view->state().epoch() > last_->state().epoch())) {
    last_ = last_ == nullptr ? view : last_;
    for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
      CheckPlacement(*view, keyspace);
    }
    last_ = view;
  }
  for (uint32_t machine = 1; machine <= cluster_->size(); ++machine) {
    CheckVoters(machine);
  }
  return std::exchange(violations_, {});
}

void RegionsJudge::CheckPlacement(const ClusterView& view, const kv::v1::Keyspace& keyspace) {
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    const GroupPlace before = FindGroupPlace(last_->state(), placement.group_id());
    const kv::v1::KeyspacePolicy& older = (before.keyspace ? *before.keyspace : keyspace).policy();
    const auto check = [&](const kv::v1::ReplicaRef& replica, const RegionCounts& allowed,
                           const RegionCounts& allowed_before) {
      const std::string_view region = RegionOfNode(view.state(), replica.node_id());
      if (!keyspace.policy().regions().empty() && !older.regions().empty() &&
          ReplicasIn(allowed, region) + ReplicasIn(allowed_before, region) == 0 &&
          !(before.placement && HoldsReplica(NodeId(replica.node_id()), *before.placement))) {
        violations_.push_back(fmt::format("{}/{} has got a replica in {}, which it does not name",
                                          keyspace.name(), placement.partition(), region));
      }
    };
    for (const auto* const voters : {&placement.replicas(), &placement.coming()}) {
      for (const kv::v1::ReplicaRef& replica : *voters) {
        check(replica, keyspace.policy().regions(), older.regions());
      }
    }
    for (const kv::v1::ReplicaRef& replica : placement.read_replicas()) {
      check(replica, keyspace.policy().read_replicas(), older.read_replicas());
      read_replicas_.emplace(replica.incarnation());
    }
  }
}

void RegionsJudge::CheckVoters(uint32_t machine) {
  const ReplicaHost* const host =
      cluster_->IsRunning(machine) ? cluster_->node(machine)->replica_host() : nullptr;
  if (host == nullptr) {
    return;
  }
  host->Inspect([&](const ReplicaSpec& spec, const raft::RaftNode& replica, const auto& /*log*/,
                    const auto& /*applied*/) {
    const raft::Configuration& configuration = replica.core().configuration();
    const auto reads = [this](ReplicaId voter) { return read_replicas_.contains(voter); };
    if (!spec.owner && (std::ranges::any_of(configuration.voters, reads) ||
                        std::ranges::any_of(configuration.outgoing, reads))) {
      violations_.push_back(fmt::format("a read replica votes in group {}, as machine {} sees it",
                                        spec.group.value(), machine));
    }
  });
}

}  // namespace quorate::sim
