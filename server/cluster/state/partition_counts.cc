#include "server/cluster/state/partition_counts.h"

#include <algorithm>
#include <cstdint>

#include "absl/container/flat_hash_set.h"
#include "proto/keyspace_settings.h"

namespace quorate {

PartitionsByHealth CountPartitions(const internal::v1::ClusterState& state,
                                   const std::function<bool(NodeId)>& is_alive) {
  absl::flat_hash_set<uint64_t> live;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (!record.node().removed() && is_alive(NodeId(record.node().node_id()))) {
      live.insert(record.node().node_id());
    }
  }
  PartitionsByHealth counts;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    if (IsHidden(keyspace)) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      const auto there =
          std::count_if(placement.replicas().begin(), placement.replicas().end(),
                        [&live](const auto& replica) { return live.contains(replica.node_id()); });
      size_t& count = there == 0                             ? counts.without_any
                      : there < keyspace.policy().replicas() ? counts.short_of_some
                                                             : counts.whole;
      ++count;
    }
  }
  return counts;
}

}  // namespace quorate
